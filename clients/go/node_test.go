package holdfast

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// patience limits every wait in the tests. It is generous, because the machine may be busy.
const patience = time.Minute

// A fakeNode answers like a healthy node, except for the operations that a test holds back. The
// conformance scenarios cover the protocol; the tests with this node cover what is specific to Go.
type fakeNode struct {
	*httptest.Server
	t      *testing.T
	held   chan *request
	hellos chan fields

	mu      sync.Mutex
	holding map[string]bool
	ignored string // an operation that is neither answered nor passed to the test
	// script, if set, sees each message first, and reports whether it has dealt with the message.
	script func(*request) bool
	counts map[string]int
	number int
}

type request struct {
	ID     int64
	Probe  int64
	Cancel int64
	Op     string
	Params fields
	Hello  fields

	node *fakeNode
	ws   *websocket.Conn
}

func newFakeNode(t *testing.T, holding ...string) *fakeNode {
	n := newUnstartedNode(t, holding...)
	n.Start()
	return n
}

func newUnstartedNode(t *testing.T, holding ...string) *fakeNode {
	n := &fakeNode{
		t: t, held: make(chan *request, 2*maxInFlight), hellos: make(chan fields, 100),
		holding: map[string]bool{}, counts: map[string]int{},
	}
	for _, op := range holding {
		n.holding[op] = true
	}
	n.Server = httptest.NewUnstartedServer(n)
	n.Config.ErrorLog = slog.NewLogLogger(quiet.Handler(), slog.LevelError)
	t.Cleanup(n.Close)
	return n
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{subprotocol}})
	if err != nil {
		return
	}
	defer ws.CloseNow()
	ws.SetReadLimit(4 << 20)
	for {
		_, frame, err := ws.Read(context.Background())
		var requests []*request
		if err != nil || json.Unmarshal(frame, &requests) != nil {
			return
		}
		for _, r := range requests {
			r.node, r.ws = n, ws
			n.receive(r)
		}
	}
}

func (n *fakeNode) receive(r *request) {
	n.mu.Lock()
	n.counts[r.Op]++
	holding, ignored, script := n.holding[r.Op], n.ignored, n.script
	n.mu.Unlock()
	switch {
	case script != nil && script(r):
	case r.Hello != nil:
		n.hellos <- r.Hello
		r.send(fields{"welcome": fields{"clusterId": "c1", "nodeId": "1", "leader": "1", "serving": true, "paceMs": 60_000}})
	case r.Probe != 0:
		r.send(fields{"id": r.Probe, "ok": fields{"serving": true}})
	case r.Op == ignored:
	case holding:
		n.held <- r
	case r.Op != "":
		r.answer()
	}
}

func (n *fakeNode) count(op string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.counts[op]
}

// next returns the next request that was held back, which must be of the operation op.
func (n *fakeNode) next(op string) *request {
	n.t.Helper()
	r := receive(n.t, n.held)
	if r.Op != op {
		n.t.Fatalf("the next request is %s, want %s", r.Op, op)
	}
	return r
}

func (r *request) send(messages ...fields) {
	frame, _ := json.Marshal(messages)
	r.ws.Write(context.Background(), websocket.MessageText, frame)
}

func (r *request) answer() {
	r.node.mu.Lock()
	r.node.number++
	number := r.node.number
	r.node.mu.Unlock()
	ok := fields{"revision": number}
	switch r.Op {
	case "lease.grant":
		ok["lease"] = strconv.Itoa(number)
	case "lease.keepalive":
		var leases []fields
		for _, lease := range r.Params["leases"].([]any) {
			leases = append(leases, fields{"lease": lease, "remainingMs": 1})
		}
		ok["leases"] = leases
	case "lock.acquire", "election.campaign":
		ok["name"], ok["key"], ok["token"] = r.Params["name"], "a/"+strconv.Itoa(number), number
	case "lock.release":
		ok["released"] = true
	}
	r.send(fields{"id": r.ID, "ok": ok})
}

var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

// newClient returns a client that is closed, and checked for leaks, at the end of the test.
func newClient(t testing.TB, options Options) *Client {
	t.Helper()
	options.Logger = quiet
	if options.Timeout == 0 {
		options.Timeout = patience
	}
	if options.TTL == 0 {
		options.TTL = time.Hour
	}
	c, err := Connect(options)
	if err != nil {
		t.Fatal(err)
	}
	clients++
	t.Cleanup(func() {
		c.Close()
		if clients--; clients == 0 {
			checkNoGoroutines(t)
		}
	})
	return c
}

// clients is the number of open clients. The tests do not run in parallel.
var clients int

func (n *fakeNode) client() *Client { return newClient(n.t, Options{Endpoints: []string{n.URL}}) }

// checkNoGoroutines fails the test if a goroutine of a client, or of its connections, remains.
func checkNoGoroutines(t testing.TB) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(time.Millisecond) {
		buf := make([]byte, 1<<22)
		var leaked string
		for _, stack := range strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n") {
			for _, sign := range []string{"go.(*Client)", "go.(*worker)", "net/http.(*Transport)"} {
				if strings.Contains(stack, sign) {
					leaked = stack
				}
			}
		}
		if leaked == "" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("a goroutine remains after Close:\n%s", leaked)
		}
	}
}

func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience)
	t.Cleanup(cancel)
	return ctx
}

func receive[T any](t testing.TB, ch <-chan T) T {
	t.Helper()
	select {
	case value := <-ch:
		return value
	case <-time.After(patience):
		t.Fatal("timed out waiting on a channel")
		panic("unreachable")
	}
}

func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// background calls f in a goroutine, and returns a channel for its result.
func background(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	return result
}

// must and check panic if a call that a test relies on has failed.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
