//go:build go1.25

package holdfast

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A grantingNode is a virtualNode that grants the first claim, lets later claims wait, and records
// the requests that claim something or give it up. Its grant has the key "k" and the token 7.
type grantingNode struct {
	*virtualNode

	scriptMu sync.Mutex
	script
	requests []string
	granted  *request
	latest   map[string]*request // by operation, or "hello"
}

// A script says how a grantingNode differs from a healthy node.
type script struct {
	limit      time.Duration // the time limit of the grant
	unanswered string        // operations, separated by spaces
	isBroken   bool          // checks and releases report that the grant was broken
	endedLease any           // a lease that has expired
	restores   int           // each restore changes the cluster's id
	outage     chan struct{} // if set, hellos are answered only once it is closed
}

var (
	claimOps  = strings.Fields("lock.acquire election.campaign queue.claim job.claim slot.claim")
	endingOps = strings.Fields("lock.release election.resign queue.ack queue.nack slot.finish " +
		"job.attach partition.leave lease.revoke")
)

func atGrantingNode(t *testing.T, s script, test func(*grantingNode)) {
	atVirtualNode(t, "", func(v *virtualNode) {
		n := &grantingNode{virtualNode: v, script: s, latest: map[string]*request{}}
		v.fakeNode.script = n.respond
		test(n)
	})
}

func (n *grantingNode) change(change func(*script)) {
	n.scriptMu.Lock()
	defer n.scriptMu.Unlock()
	change(&n.script)
}

func (n *grantingNode) respond(r *request) bool {
	if r.Hello != nil {
		var outage chan struct{}
		if n.change(func(s *script) { outage = s.outage }); outage != nil {
			<-outage
		}
	}
	n.scriptMu.Lock()
	defer n.scriptMu.Unlock()
	n.latest[r.Op] = r
	isClaim := slices.Contains(claimOps, r.Op)
	if outcome, ok := r.Params["outcome"]; ok {
		n.requests = append(n.requests, fmt.Sprint(r.Op, " ", outcome))
	} else if isClaim || slices.Contains(endingOps, r.Op) {
		n.requests = append(n.requests, r.Op)
	}
	ended := fields{"lease": n.endedLease, "ended": fields{"reason": "expired"}}
	switch {
	case r.Hello != nil:
		n.latest["hello"] = r
		welcome := fields{"clusterId": fmt.Sprint(n.restores), "leader": "1", "serving": true, "paceMs": 60_000}
		if n.endedLease != nil {
			welcome["leases"] = []fields{ended}
		}
		r.send(fields{"welcome": welcome})
	case r.Cancel != 0:
		r.send(fields{"id": r.Cancel, "error": fields{"code": "CANCELLED"}})
	case slices.Contains(strings.Fields(n.unanswered), r.Op):
	case isClaim:
		if n.granted == nil {
			n.granted = r
			r.send(fields{"id": r.ID, "ok": n.grantFor(r.Op)})
		}
	case r.Op == "partition.observe":
		r.answer()
		r.send(fields{"id": r.ID, "event": "share", "joined": true, "partitions": []int{0}})
	case r.Op == "lock.check" && n.isBroken:
		r.send(fields{"id": r.ID, "error": fields{"code": "NOT_HELD", "details": fields{"reason": "broken"}}})
	case (r.Op == "lock.release" || r.Op == "election.resign") && n.isBroken:
		r.send(fields{"id": r.ID, "ok": fields{"released": false, "ended": fields{"reason": "broken"}}})
	case r.Op == "kv.txn" && n.isBroken:
		r.send(fields{"id": r.ID, "error": fields{"code": "NOT_CLAIMED", "details": fields{"reason": "deleted"}}})
	case r.Op == "lease.keepalive" && slices.Contains(r.Params["leases"].([]any), n.endedLease):
		r.send(fields{"id": r.ID, "ok": fields{"leases": []fields{ended}}})
	default:
		return false
	}
	return true
}

func (n *grantingNode) grantFor(op string) fields {
	ok := fields{"name": "a", "key": "k", "token": 7}
	if op == "queue.claim" {
		ok = fields{"items": []fields{{"id": 7, "token": 7, "attempt": 1, "value": "1"}}}
	}
	if ms := millis(n.limit); op == "job.claim" {
		ok["maxRunMs"] = ms
	} else if ms > 0 && op != "slot.claim" {
		ok["deadline"] = fields{"reason": "overdue", "inMs": ms, "afterRequestMs": ms}
	}
	return ok
}

// last returns the latest request of the operation op, or nil.
func (n *grantingNode) last(op string) *request {
	pass(0)
	n.scriptMu.Lock()
	defer n.scriptMu.Unlock()
	return n.latest[op]
}

// sent returns the requests that were recorded since the previous call.
func (n *grantingNode) sent() string {
	pass(0)
	n.scriptMu.Lock()
	defer n.scriptMu.Unlock()
	requests := n.requests
	n.requests = nil
	return strings.Join(requests, ", ")
}

// tell sends an event about the lease of the grant.
func (n *grantingNode) tell(event fields) {
	event["lease"] = n.granted.Params["lease"]
	n.last("hello").send(event)
	pass(0)
}

// reconnect breaks the connection, and waits until the client has a new one.
func (n *grantingNode) reconnect() {
	pass(minLifetime)
	old := n.last("hello")
	old.ws.CloseNow()
	for n.last("hello") == old {
		pass(moment)
	}
}

// startOutage breaks the connection. The client gets no new connection until end is called.
func (n *grantingNode) startOutage() (end func()) {
	pass(minLifetime)
	outage := make(chan struct{})
	n.change(func(s *script) { s.outage = outage })
	n.last("hello").ws.CloseNow()
	pass(0)
	return func() { close(outage) }
}

// freeze advances the client's clock. No timer fires before the next call of pass.
func (n *grantingNode) freeze(d time.Duration) { n.c.clock.slept.Add(int64(d)) }

// suspend advances only the wall clock, and the kernel's count of suspended time.
func (n *grantingNode) suspend(d time.Duration) {
	clock := n.c.clock
	clock.mu.Lock()
	defer clock.mu.Unlock()
	clock.suspended = func() time.Duration { return d }
	clock.drift.Add(-int64(d))
}
