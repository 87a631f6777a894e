//go:build go1.25

package holdfast

import (
	"context"
	"errors"
	"testing"
	"time"
)

// restore makes the client reconnect to a cluster with another id.
func (n *grantingNode) restore() {
	n.change(func(s *script) { s.restores++ })
	n.reconnect()
}

func TestWorkIsLostInARestoredCluster(t *testing.T) {
	// The node still renews the lease, as a cluster would whose own lease has the same id.
	forEachForm(t, script{}, afterTheLease, func(w *work, want outcome) {
		done := w.given.Done()
		w.restore()
		w.wantLost(done, Revoked)
		w.wantOnlyLeaving()
		w.finish(nil)
		pass(workerBackoff)
		w.want(want)
	})
}

func TestLastRequestOfWorkIsNotResentToARestoredCluster(t *testing.T) {
	forEachForm(t, script{unanswered: lastRequests}, outcomes{
		"lock, leadership, claimed item, tick": {"", ErrOutcomeUnknown},
		"lock function, leader":                {"", nil},
		"item":                                 {"queue.claim", errContinues},
		"run":                                  {"job.claim", errContinues},
		"partition":                            notOffered,
	}, func(w *work, want outcome) {
		w.finish(nil)
		w.sent()
		w.restore()
		w.want(want)
	})
}

func TestWaitStartsAgainOnANewLeaseInARestoredCluster(t *testing.T) {
	whileWaiting(t, func(w *work, claim *request) {
		if w.restore(); w.is("tick") { // This claim never waits, so it is an ordinary write.
			w.wantResult(ErrOutcomeUnknown)
			return
		}
		w.functionCall = receive(w.t, w.calls)
		w.wantHeld()
		if lease := w.granted.Params["lease"]; lease == claim.Params["lease"] {
			w.t.Errorf("the request was resent with the lease %v of the old cluster", lease)
		}
	})
}

func TestOnlyRequestsWithoutAnEffectAreResentToARestoredCluster(t *testing.T) {
	for name, test := range map[string]struct {
		op       string
		params   fields
		isResent bool
	}{
		"a read":                      {"kv.get", fields{"key": "a"}, true},
		"a write":                     {"kv.put", fields{"key": "a"}, false},
		"a push":                      {"queue.push", fields{"name": "q"}, false},
		"a number":                    {"sequence.next", fields{"name": "s"}, false},
		"a wait with a private lease": {"lock.acquire", fields{"name": "a", "ttlMs": 9000, "waitMs": -1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			atGrantingNode(t, script{unanswered: test.op}, func(n *grantingNode) {
				result := background(func() error { return n.c.Call(n.ctx, test.op, test.params, nil) })
				n.reconnect()
				wantEqual(n.t, "the number of attempts in the first cluster", n.count(test.op), 2)
				n.restore()
				wantEqual(n.t, "whether the request is resent", n.count(test.op) > 2, test.isResent)
				if test.isResent {
					n.last(test.op).answer()
					wantEqual(n.t, "the result", receive(n.t, result), nil)
				} else {
					wantError(n.t, receive(n.t, result), ErrOutcomeUnknown)
				}
			})
		})
	}
}

func TestRestoredClusterGetsRetriesUntilItIsRestoredAgain(t *testing.T) {
	atGrantingNode(t, script{unanswered: "kv.put"}, func(n *grantingNode) {
		must(n.c.Lease(n.ctx)) // The lease keeps the client connected.
		n.restore()
		result := background(func() error { return n.c.Call(n.ctx, "kv.put", fields{"key": "a"}, nil) })
		n.reconnect()
		wantEqual(n.t, "the number of attempts", n.count("kv.put"), 2)
		n.restore()
		wantError(n.t, receive(n.t, result), ErrOutcomeUnknown)
		wantEqual(n.t, "the number of attempts after the second restore", n.count("kv.put"), 2)
	})
}

func TestWorkThatEndsInTheOutageSendsNothingToARestoredCluster(t *testing.T) {
	// The keys, tokens and leases of the old cluster could belong to another client there.
	for form := range forms {
		withWork(t, form, script{}, func(w *work) {
			w.stop()
			w.sent()
			w.change(func(s *script) { s.restores++ })
			w.last("hello").ws.CloseNow()
			pass(0)
			w.finish(nil)
			pass(workTTL / 2)
			w.wantSent("after the restore", "")
		})
	}
	withWork(t, "lock", script{}, func(w *work) {
		w.change(func(s *script) { s.restores++ })
		w.last("hello").ws.CloseNow()
		pass(0)
		w.c.Close()
		wantEqual(w.t, "the number of revocations", w.count("lease.revoke"), 0)
	})
}

func TestLeaderChecksItsLeaseBeforeItWritesToAnotherCluster(t *testing.T) {
	withWork(t, "leadership", script{unanswered: "lease.get"}, func(w *work) {
		leader := w.held.(*Leadership)
		w.restore()
		for op, write := range map[string]func(context.Context, string) error{
			"election.proclaim": leader.Proclaim, "lock.annotate": leader.Annotate,
			"kv.delete": func(ctx context.Context, key string) error {
				_, err := w.c.KV.Delete(ctx, key, HeldBy(leader))
				return err
			},
		} {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			checks := w.count("lease.get")
			if err := write(ctx, "new"); err == nil {
				w.t.Errorf("%s succeeded without a check", op)
			}
			cancel()
			wantEqual(w.t, "the number of checks", w.count("lease.get"), checks+1)
			wantEqual(w.t, "the number of "+op, w.count(op), 0)
		}
	})
}

func TestWatchFailsInARestoredCluster(t *testing.T) {
	atGrantingNode(t, script{}, func(n *grantingNode) {
		result := background(func() error {
			for _, err := range n.c.KV.Watch(n.ctx, "a") {
				return err
			}
			return errors.New("the watch has ended without an error")
		})
		n.reconnect()
		pass(time.Second)
		wantEqual(n.t, "the number of results in the first cluster", len(result), 0)
		n.restore()
		wantEqual(n.t, "the code", codeOf(receive(n.t, result)), "HISTORY_GONE")
	})
}

func TestObserverStartsAgainInARestoredCluster(t *testing.T) {
	atGrantingNode(t, script{}, func(n *grantingNode) {
		leaders := make(chan string, 10)
		go func() {
			for leader, err := range n.c.Election("e").Observe(context.Background()) {
				if err == nil {
					leaders <- leader.Value
				}
			}
		}()
		announce := func(revision int, value string) {
			r := n.last("election.observe")
			wantEqual(n.t, "the first revision", r.Params["from"], nil)
			r.send(fields{"id": r.ID, "event": "leader", "revision": revision, "leader": fields{"value": value}})
			wantEqual(n.t, "the leader", receive(n.t, leaders), value)
		}
		announce(900, "old")
		n.restore()
		pass(time.Second)
		announce(5, "new")
	})
}
