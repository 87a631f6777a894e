//go:build go1.25

package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
)

// These tests run on a virtual clock, because the client waits for a node for up to a minute.

type nodeState int

const (
	healthy nodeState = iota
	down
	overloaded  // The host accepts connections, but the node does not get to them.
	writeless   // The node answers everything except writes.
	partitioned // The node sends a welcome, but no responses.
	isolated    // The node reports that it is not serving, and answers no writes.
	vanished    // The host responds to nothing, not even to a dial.
)

// A virtualCluster has three nodes, whose connections are pipes.
type virtualCluster struct {
	t       *testing.T
	sockets chan net.Conn

	mu          sync.Mutex
	states      [3]nodeState
	dials       [3]int
	connections [3][]*virtualSocket
	number      int
	paceMs      int
	probeDelay  time.Duration
	probes      []time.Time
}

// A virtualSocket is the client's end of a connection.
type virtualSocket struct {
	net.Conn
	v      *virtualCluster
	far    net.Conn
	closed bool
}

func (s *virtualSocket) Close() error {
	s.v.locked(func() { s.closed = true })
	return s.Conn.Close()
}

func inVirtualCluster(t *testing.T, crowded bool, test func(*virtualCluster)) {
	synctest.Test(t, func(t *testing.T) {
		v := &virtualCluster{t: t, sockets: make(chan net.Conn, 1000), paceMs: 500}
		if crowded {
			v.paceMs = 5000
		}
		go http.Serve(v, v)
		t.Cleanup(func() { close(v.sockets) })
		test(v)
	})
}

func (v *virtualCluster) Accept() (net.Conn, error) {
	if socket, ok := <-v.sockets; ok {
		return socket, nil
	}
	return nil, net.ErrClosed
}
func (v *virtualCluster) Close() error   { return nil }
func (v *virtualCluster) Addr() net.Addr { return &net.TCPAddr{} }

func (v *virtualCluster) locked(f func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f()
}

// nodeOf returns the last digit of the host in address.
func nodeOf(address string) int { return int(address[strings.Index(address, ":")-1] - '0') }

// A nodeSocket is a node's end of a connection. Its port is the number of the node.
type nodeSocket struct {
	net.Conn
	node int
}

func (s nodeSocket) LocalAddr() net.Addr { return &net.TCPAddr{Port: s.node} }

func (v *virtualCluster) dial(ctx context.Context, _, address string) (net.Conn, error) {
	v.mu.Lock()
	node := nodeOf(address)
	if v.states[node] == vanished {
		v.mu.Unlock()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	defer v.mu.Unlock()
	if v.states[node] == down {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	socket := &virtualSocket{Conn: near, v: v, far: far}
	v.dials[node]++
	v.connections[node] = append(v.connections[node], socket)
	if v.states[node] == overloaded {
		go io.Copy(io.Discard, far)
	} else {
		v.sockets <- nodeSocket{far, node}
	}
	return socket, nil
}

func (v *virtualCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{subprotocol}})
	if err != nil {
		return
	}
	defer ws.CloseNow()
	node := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr).Port
	for {
		_, frame, err := ws.Read(context.Background())
		var requests []*request
		if err != nil || json.Unmarshal(frame, &requests) != nil {
			return
		}
		var responses []fields
		for _, q := range requests {
			v.locked(func() { responses = append(responses, v.respond(node, q)...) })
		}
		if len(responses) > 0 && requests[0].Probe != 0 {
			v.locked(func() { time.AfterFunc(v.probeDelay, func() { (&request{ws: ws}).send(responses...) }) })
		} else if len(responses) > 0 {
			(&request{ws: ws}).send(responses...)
		}
	}
}

func (v *virtualCluster) respond(node int, q *request) []fields {
	state := v.states[node]
	if state == overloaded || state == vanished || state != healthy && q.Op == "kv.put" {
		return nil
	}
	ok := fields{"clusterId": "c1", "nodeId": fmt.Sprint(node), "leader": "2", "state": "ready"}
	ok["paceMs"], ok["serving"] = v.paceMs, state != isolated
	switch {
	case q.Hello != nil:
		ok["linkedUrls"] = []string{"http://node0:2379", "http://node1:2379", "http://node2:2379"}
		return []fields{{"welcome": ok}}
	case state == partitioned:
		return nil
	case q.Probe != 0:
		v.probes, q.ID = append(v.probes, time.Now()), q.Probe
	case q.Op == "lease.keepalive":
		lease := fields{"lease": q.Params["leases"].([]any)[0], "remainingMs": 1}
		ok["leases"] = []fields{lease}
	default:
		v.number++
		number := fmt.Sprint(v.number)
		ok["lease"], ok["name"], ok["key"], ok["token"] = number, q.Params["name"], number, v.number
	}
	return []fields{{"id": q.ID, "ok": ok}}
}

// set changes the state of a node. A node that goes down loses its connections.
func (v *virtualCluster) set(node int, state nodeState) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.states[node] = state; state == down {
		for _, socket := range v.connections[node] {
			socket.far.Close()
		}
	}
}

func (v *virtualCluster) client(home int) *Client {
	c := must(Connect(Options{
		Endpoints: []string{"http://node0:2379", "http://node1:2379", "http://node2:2379"},
		Dial:      v.dial, Logger: quiet,
	}))
	c.link.home = home
	v.t.Cleanup(func() { c.Close() })
	return c
}

// holder returns a client at the first node, whose lease has just been renewed.
func (v *virtualCluster) holder() (*Client, *Held) {
	c := v.client(0)
	held := must(c.Lock("a").Acquire(context.Background()))
	pass(5 * time.Second)
	return c, held
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (v *virtualCluster) open() (open [3]int) {
	v.locked(func() {
		for node, sockets := range v.connections {
			closed := func(s *virtualSocket) bool { return s.closed }
			open[node] = len(slices.DeleteFunc(slices.Clone(sockets), closed))
		}
	})
	return open
}

func (v *virtualCluster) expectDials(want int) {
	v.t.Helper()
	v.locked(func() {
		if got := v.dials[0] + v.dials[1] + v.dials[2]; got != want {
			v.t.Errorf("the nodes have accepted %v connections, want %d in total", v.dials, want)
		}
	})
}

func (v *virtualCluster) expectOpen(want [3]int) {
	v.t.Helper()
	if got := v.open(); got != want {
		v.t.Errorf("the nodes have %v open connections, want %v", got, want)
	}
}

// keepWriting repeats a write that times out.
func keepWriting(c *Client) {
	for c.closing.Err() == nil && c.Call(context.Background(), "kv.put", nil, nil) != nil {
	}
}

func TestAcceptedHandshakesOutlastTheLeaseAndAreNotRepeated(t *testing.T) {
	for _, crowded := range []bool{false, true} {
		inVirtualCluster(t, crowded, func(v *virtualCluster) {
			c, _ := v.holder()
			v.set(1, overloaded)
			v.set(2, overloaded)
			v.set(0, down)
			go keepWriting(c)
			pass(45 * time.Second)
			v.expectDials(3)
			v.expectOpen([3]int{0, 1, 1})
			v.set(0, healthy)
			pass(11 * time.Second)
			v.expectOpen([3]int{1, 0, 0})
		})
	}
}

func TestReplacementKeepsItsHandshakesWhenTheLeaseAndTheConnectionAreLost(t *testing.T) {
	inVirtualCluster(t, true, func(v *virtualCluster) {
		c, _ := v.holder()
		for node := range 3 {
			v.set(node, overloaded)
		}
		go keepWriting(c)
		pass(15 * time.Second)
		v.set(0, down)
		pass(20 * time.Second)
		v.expectDials(4) // The search dials each endpoint once, including the endpoint in doubt.
		v.expectOpen([3]int{0, 1, 1})
	})
}

func TestClientOfACrowdedClusterLeavesAFrozenNodeInTime(t *testing.T) {
	inVirtualCluster(t, true, func(v *virtualCluster) {
		_, held := v.holder()
		v.set(0, overloaded)
		pass(15 * time.Second)
		check(held.Err())
	})
}

func TestMostUrgentLeaseReconnectsFirst(t *testing.T) {
	for _, test := range []struct {
		crowded    bool
		age, delay time.Duration
	}{
		{false, time.Second, 0},
		{true, time.Second, 410 * time.Millisecond},
		{true, 4800 * time.Millisecond, 30 * time.Millisecond},
	} {
		inVirtualCluster(t, test.crowded, func(v *virtualCluster) {
			v.holder()
			pass(test.age)
			v.set(0, down)
			if test.delay > 0 {
				pass(test.delay - time.Millisecond)
				v.expectDials(1)
			}
			pass(2 * time.Millisecond)
			v.expectDials(2)
		})
	}
}

func TestCrowdedFleetIsEvenAgainBeforeEachKill(t *testing.T) {
	inVirtualCluster(t, true, func(v *virtualCluster) {
		for n := range 12 {
			must(v.client(n % 3).Lock("a").Acquire(context.Background()))
		}
		pass(6 * time.Second)
		for _, node := range []int{0, 1, 0, 1, 0} {
			v.set(node, down)
			pass(8 * time.Second)
			v.set(node, healthy)
			pass(52 * time.Second)
			v.expectOpen([3]int{4, 4, 4})
		}
	})
}

func TestCheckingManyLocksAfterAReconnectDoesNotMakeAClientBusy(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := v.client(0)
		for n := range 2 * busyRequests {
			must(c.Lock(fmt.Sprint(n)).Acquire(context.Background()))
			pass(300 * time.Millisecond)
		}
		v.set(0, down)
		pass(time.Second)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.placement.busyUntil > 0 {
			t.Error("the client counts as busy")
		}
	})
}

func TestLeaseIsRenewedAtTheThirdEndpointWhileTwoHandshakesGetNoResponse(t *testing.T) {
	inVirtualCluster(t, true, func(v *virtualCluster) {
		_, held := v.holder()
		pass(4 * time.Second)
		v.set(1, overloaded)
		v.set(2, overloaded)
		v.set(0, down)
		v.set(0, healthy)
		pass(10 * time.Second)
		if held.Err() != nil {
			t.Error(held.Err())
		}
	})
}

func TestSingleEndpointIsDialledAgainBesideASilentCandidate(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := must(Connect(Options{
			Endpoints: []string{"http://node0:2379"}, TTL: time.Minute, Dial: v.dial, Logger: quiet,
		}))
		defer c.Close()
		must(c.Lock("a").Acquire(context.Background()))
		v.set(0, partitioned)
		for v.open()[0] == 1 {
			pass(100 * time.Millisecond)
		}
		pass(300 * time.Millisecond)
		v.expectOpen([3]int{2, 0, 0})
		pass(400 * time.Millisecond)
		v.expectOpen([3]int{3, 0, 0})
	})
}

func TestKeptHandshakesAreClosedOnceNoCallNeedsAConnection(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		for node := range 3 {
			v.set(node, overloaded)
		}
		v.client(0).Call(context.Background(), "kv.get", nil, nil)
		pass(2 * time.Second)
		if v.open()[0] == 0 {
			t.Error("a caller that retries has lost its handshake")
		}
		pass(3 * time.Second)
		v.expectOpen([3]int{})
	})
}
