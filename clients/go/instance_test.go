//go:build go1.25

package holdfast

import (
	"context"
	"testing"
	"time"
)

func (n *grantingNode) register() *Registration[int] {
	return must(NewRegistry[int](n.c, "api").Register(n.ctx, 1, RegisterOptions{ID: "a"}))
}

// acceptTxn answers the latest transaction, and returns its put.
func (n *grantingNode) acceptTxn(revision int) fields {
	r := n.last("kv.txn")
	r.send(fields{"id": r.ID, "ok": fields{"succeeded": true, "revision": revision}})
	pass(0)
	return r.Params["success"].([]any)[0].(fields)["put"].(fields)
}

func (n *grantingNode) report(revision int, change fields) {
	r := n.last("watch.start")
	r.send(fields{"id": r.ID, "event": "watch", "revision": revision, "changes": []fields{change}})
	pass(0)
}

func (r *request) rejectAndWait(code string) {
	r.send(fields{"id": r.ID, "error": fields{"code": code}})
	pass(0)
}

func TestInstanceKeepsALeaseThatSurvivesAnOutage(t *testing.T) {
	atGrantingNode(t, script{}, func(n *grantingNode) {
		me := n.register()
		end := n.startOutage()
		pass(time.Minute)
		end()
		pass(time.Minute)
		renewals := n.count("lease.keepalive")
		pass(time.Minute)
		wantEqual(n.t, "whether the lease is renewed", n.count("lease.keepalive") > renewals, true)
		wantEqual(n.t, "the requests", n.sent(), "")
		wantEqual(n.t, "the number of leases", n.count("lease.grant"), 1)
		check(me.Context().Err())
	})
}

func TestInstanceRestoresTheValueOfAnUpdateWithAnUnknownOutcome(t *testing.T) {
	atGrantingNode(t, script{unanswered: "kv.txn"}, func(n *grantingNode) {
		me := n.register()
		wantError(n.t, me.Update(n.ctx, 2), ErrOutcomeUnknown)
		n.report(50, fields{"kind": "delete", "key": "api/a"})
		wantEqual(n.t, "the number of writes", n.count("kv.txn"), 2)
		r := n.last("kv.txn") // Its condition is false, because the key is absent.
		r.send(fields{"id": r.ID, "ok": fields{"succeeded": false, "revision": 50}})
		pass(0)
		wantEqual(n.t, "the value", n.acceptTxn(51)["value"], "2")
	})
}

func TestUpdateGetsANewLeaseIfItsLeaseHasEnded(t *testing.T) {
	atGrantingNode(t, script{unanswered: "kv.txn"}, func(n *grantingNode) {
		me := n.register()
		update := background(func() error { return me.Update(n.ctx, 2) })
		n.last("kv.txn").rejectAndWait("LEASE_ENDED")
		if n.acceptTxn(50)["lease"] == n.last("kv.put").Params["lease"] {
			n.t.Error("the update was retried with the same lease")
		}
		check(receive(n.t, update))
	})
}

func TestInstanceIgnoresChangesThatItHasOverwritten(t *testing.T) {
	atGrantingNode(t, script{unanswered: "kv.txn"}, func(n *grantingNode) {
		me := n.register()
		go me.Update(n.ctx, 2)
		n.acceptTxn(50)
		n.report(48, fields{"kind": "put", "key": "api/a", "lease": "other"})
		n.report(49, fields{"kind": "delete", "key": "api/a"})
		check(me.Context().Err())
		wantEqual(n.t, "the number of writes", n.count("kv.txn"), 1)
	})
}

func TestCloseInterruptsAnUpdate(t *testing.T) {
	atGrantingNode(t, script{unanswered: "kv.txn"}, func(n *grantingNode) {
		me := n.register()
		sent := background(func() error { return me.Update(n.ctx, 2) })
		pass(0)
		waiting := background(func() error { return me.Update(n.ctx, 3) })
		ctx, cancel := context.WithTimeout(n.ctx, time.Second)
		defer cancel()
		wantError(n.t, me.Update(ctx, 4), context.DeadlineExceeded)
		began := time.Now()
		me.Close()
		wantEqual(n.t, "the duration of Close", time.Since(began), 0)
		wantError(n.t, receive(n.t, sent), ErrOutcomeUnknown)
		wantError(n.t, receive(n.t, waiting), ErrClosed)
		wantEqual(n.t, "the requests", n.sent(), "lease.revoke")
	})
}

func TestInstanceWithoutTheReadPermissionWarnsOnceAndStaysRegistered(t *testing.T) {
	atGrantingNode(t, script{unanswered: "watch.start"}, func(n *grantingNode) {
		me := n.register()
		n.last("watch.start").rejectAndWait("PERMISSION_DENIED")
		pass(time.Minute)
		wantEqual(n.t, "the number of warnings", n.logged("grant the read permission"), 1)
		wantEqual(n.t, "the number of further requests", n.count("watch.start")+n.count("kv.txn"), 1)
		check(me.Context().Err())
	})
}

func TestBlockedObserverDelaysNeitherTheMapNorAKeepAlive(t *testing.T) {
	atGrantingNode(t, script{}, func(n *grantingNode) {
		held, m := must(n.c.Lock("a").Acquire(n.ctx)), must(n.c.KV.Live(n.ctx, "c/"))
		for range m.Observe(n.ctx) {
			for i := range 60 {
				n.report(100+i, fields{"kind": "put", "key": "c/a", "modRevision": 100 + i})
				pass(time.Second)
			}
			break
		}
		record, _ := m.Get("a")
		wantEqual(n.t, "the revision", record.ModRevision, 159)
		check(held.Err())
	})
}

func TestLiveMapListsAgainAfterALongOutageAndLogsItsFailure(t *testing.T) {
	atGrantingNode(t, script{unanswered: "watch.start"}, func(n *grantingNode) {
		m := must(n.c.KV.Live(n.ctx, "c/"))
		n.change(func(s *script) { s.unanswered = "watch.start kv.range" })
		n.last("watch.start").rejectAndWait("HISTORY_GONE")
		pass(time.Minute)
		check(m.Err())
		n.last("kv.range").rejectAndWait("PERMISSION_DENIED")
		wantEqual(n.t, "the code", codeOf(m.Err()), "PERMISSION_DENIED")
		wantEqual(n.t, "the number of log records", n.logged("has stopped updating"), 1)
	})
}

func TestMembersWarnsOfAValueThatDoesNotFitItsType(t *testing.T) {
	atGrantingNode(t, script{}, func(n *grantingNode) {
		members := must(NewRegistry[int](n.c, "api").Members(n.ctx))
		for i, value := range []string{"{", "{}"} {
			n.report(50+i, fields{"kind": "put", "key": "api/a", "value": value})
			wantEqual(n.t, "the number of members", len(members.List()), 0)
			wantEqual(n.t, "the number of warnings", n.logged("does not fit"), i)
		}
	})
}

func TestLiveMapListsAgainIfTheClusterChangesDuringItsList(t *testing.T) {
	atGrantingNode(t, script{unanswered: "kv.range"}, func(n *grantingNode) {
		must(n.c.KV.Put(n.ctx, "a", nil))
		opened := background(func() error {
			_, err := n.c.KV.Live(n.ctx, "c/")
			return err
		})
		records := []fields{{"key": "c/a", "value": "old", "modRevision": 1}}
		r := n.last("kv.range")
		r.send(fields{"id": r.ID, "ok": fields{"revision": 1, "more": true, "records": records}})
		n.change(func(s *script) { s.restores++ })
		n.reconnect()
		r = n.last("kv.range")
		r.send(fields{"id": r.ID, "ok": fields{"revision": 1}})
		check(receive(n.t, opened))
		wantEqual(n.t, "whether the map lists again", n.last("kv.range") != r, true)
	})
}
