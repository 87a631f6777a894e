package holdfasttest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	holdfast "holdfast/clients/go"
)

type fields = map[string]any

const (
	stubLease  = "1"
	stubPaceMs = 60_000 // A slow test must not make the client doubt its connection.
)

// A stubNode speaks enough of the WebSocket protocol to grant one lock, run or item. The values of
// a [Stub] thus come from the real client, and behave as they do in production.
type stubNode struct {
	name, key string
	token     int64
	listener  pipeListener
	server    http.Server

	mu      sync.Mutex
	ws      *websocket.Conn
	outcome Outcome
	note    string
	delay   time.Duration
	broken  bool
}

type stubRequest struct {
	ID, Probe int64
	Op        string
	Hello     *struct{}
	Params    struct {
		Outcome, Error, Note, Progress, Value string
		DelayMs                               int64
	}
}

func newStubNode(name string, token int64) *stubNode {
	n := &stubNode{
		name: name, key: fmt.Sprintf("%s/%020d", name, token), token: token, outcome: Pending,
		listener: pipeListener{make(chan net.Conn), make(chan struct{})},
	}
	n.server.Handler = n
	go n.server.Serve(n.listener)
	return n
}

func (n *stubNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	options := &websocket.AcceptOptions{Subprotocols: []string{"holdfast.v1.json"}}
	ws, err := websocket.Accept(w, r, options)
	if err != nil {
		return
	}
	defer ws.CloseNow()
	ws.SetReadLimit(-1)
	for {
		_, frame, err := ws.Read(context.Background())
		var requests []stubRequest
		if err != nil || json.Unmarshal(frame, &requests) != nil {
			return
		}
		var responses []fields
		n.mu.Lock()
		n.ws = ws
		for _, request := range requests {
			if request.Hello != nil {
				welcome := fields{"clusterId": "stub", "serving": true, "paceMs": stubPaceMs}
				responses = append(responses, fields{"welcome": welcome})
			} else if request.Probe != 0 {
				responses = append(responses, fields{"id": request.Probe, "ok": fields{"serving": true}})
			} else if request.Op != "" {
				responses = append(responses, n.respond(request))
			}
		}
		n.send(responses...)
		n.mu.Unlock()
	}
}

func (n *stubNode) send(messages ...fields) {
	if len(messages) > 0 {
		frame, _ := json.Marshal(messages)
		n.ws.Write(context.Background(), websocket.MessageText, frame)
	}
}

func (n *stubNode) respond(r stubRequest) fields {
	ok := func(result fields) fields { return fields{"id": r.ID, "ok": result} }
	switch r.Op {
	case "cluster.status":
		return ok(fields{"leader": "stub"})
	case "lease.grant", "lease.revoke":
		return ok(fields{"lease": stubLease})
	case "lease.keepalive":
		leases := []fields{{"lease": stubLease, "remainingMs": 1}}
		return ok(fields{"leases": leases, "paceMs": stubPaceMs})
	case "lock.acquire", "election.campaign", "slot.claim":
		return ok(fields{"name": n.name, "key": n.key, "token": n.token})
	case "queue.claim":
		return ok(fields{"items": []fields{{"id": 1, "token": n.token, "attempt": 1}}})
	}
	// All other operations need the holder.
	if n.broken || n.outcome != Pending {
		reason := "released"
		if n.broken {
			reason = "broken"
		}
		return fields{"id": r.ID, "error": fields{
			"code": "NOT_HELD", "message": n.name + " was " + reason,
			"details": fields{"reason": reason},
		}}
	}
	p := r.Params
	switch r.Op {
	case "lock.release", "election.resign":
		n.outcome = Released
	case "queue.ack", "kv.txn":
		n.outcome = Done
	case "queue.nack", "slot.finish":
		n.outcome, n.note = outcomes[p.Outcome], cmp.Or(p.Error, p.Note, n.note)
		n.delay = time.Duration(p.DelayMs) * time.Millisecond
	case "lock.annotate", "election.proclaim":
		n.note = p.Progress + p.Value
	}
	return ok(fields{})
}

// outcomes translates the outcome parameter of queue.nack and slot.finish.
var outcomes = map[string]Outcome{
	"done": Done, "failed": Failed, "retry": Failed, "dead": Dead, "return": Returned,
}

func (n *stubNode) breakHolder() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.broken || n.outcome != Pending {
		return
	}
	n.broken = true
	// The client ignores the event that does not match its kind of holder.
	n.send(
		fields{"event": "lost", "lease": stubLease, "key": n.key, "reason": "broken"},
		fields{
			"event": "itemLost", "lease": stubLease, "name": n.name, "token": n.token,
			"reason": "broken",
		},
	)
}

func (n *stubNode) requestYield(r holdfast.YieldRequest) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.send(fields{
		"event": "yield", "lease": stubLease, "key": n.key,
		"by": r.By, "why": r.Why, "graceMs": r.Grace.Milliseconds(),
	})
}

// close must be called after the client was closed, which ends the connections.
func (n *stubNode) close() { n.server.Close() }

func (n *stubNode) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case n.listener.conns <- server:
		return client, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A pipeListener accepts connections that exist only in memory.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close is called once, by the HTTP server.
func (l pipeListener) Close() error {
	close(l.closed)
	return nil
}

func (l pipeListener) Addr() net.Addr { return &net.UnixAddr{Net: "pipe", Name: "stub"} }
