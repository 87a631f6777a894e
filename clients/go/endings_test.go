//go:build go1.25

package holdfast

import (
	"context"
	"strings"
	"testing"
	"time"
)

// The tests in this file apply one event to every form of work. See test/endings/table.ts.

// lastRequests are the operations with which work gives up its hold.
const lastRequests = "lock.release election.resign queue.ack queue.nack slot.finish"

func TestWorkThatReturns(t *testing.T) {
	forEachForm(t, script{}, outcomes{
		"lock, lock function": {"lock.release", nil},
		"leadership, leader":  {"election.resign", nil},
		"claimed item":        {"queue.ack", nil},
		"tick":                {"slot.finish done", nil},
		"partition":           {"", errContinues},
		"item":                {"queue.ack, queue.claim", errContinues},
		"run":                 {"slot.finish done", errContinues},
	}, func(w *work, want outcome) {
		pass(2 * workTTL)
		w.wantHeld()
		w.wantSent("during the function", "")
		done := w.given.Done()
		w.finish(nil)
		w.want(want)
		w.wantTold(done)
		wantEqual(w.t, "whether the hold continues", w.held.Err() == nil, w.is("partition"))
		pass(firstRestartBackoff)
		wantEqual(w.t, "whether the function is called again", len(w.calls) > 0, w.is("partition"))
	})
}

func TestWorkThatFails(t *testing.T) {
	// Without responses, the test sees the moment at which another client can take over.
	forEachForm(t, script{unanswered: lastRequests}, outcomes{
		"lock, leadership": notOffered,
		"lock function":    {"lock.release", errBroken},
		"leader":           {"election.resign", errBroken},
		"claimed item":     {"queue.nack retry", nil},
		"tick":             {"slot.finish failed", nil},
		"partition":        {"", errContinues},
		"item":             {"queue.nack retry", errContinues},
		"run":              {"job.attach, slot.finish failed", errContinues},
	}, func(w *work, want outcome) {
		done := w.given.Done()
		w.finish(errBroken)
		if !w.hasHandle() {
			w.wantTold(done)
		}
		w.wantSent("after the failure", want.sent)
		w.answerLastRequest()
		w.wantResult(want.result)
		wantEqual(w.t, "whether OnError is called", len(w.errors()) == 1, w.is("partition, item, run"))
		if pass(firstRestartBackoff); w.is("partition") {
			w.functionCall = receive(w.t, w.calls)
			w.wantHeld()
		}
	})
}

func (w *work) answerLastRequest() {
	for _, op := range strings.Fields(lastRequests) {
		if r := w.last(op); r != nil {
			r.answer()
		}
	}
}

func (w *work) breakGrant() {
	if w.is("claimed item, item") {
		w.tell(fields{"event": "itemLost", "name": "q", "token": 7, "reason": "deleted"})
	} else {
		w.tell(fields{"event": "lost", "key": "k", "reason": "broken"})
	}
}

// afterALoss is what happens if a function returns nil after the loss of its grant. A program with
// a handle decides for itself, and the cluster rejects a result that comes too late.
var afterALoss = outcomes{
	"lock, lock function": {"lock.release", ErrLost},
	"leadership":          {"election.resign", ErrLost},
	"claimed item":        {"queue.ack", nil},
	"tick":                {"slot.finish done", nil},
	"leader":              {"election.resign, election.campaign", errContinues},
	"partition":           {"lock.release, lock.acquire", errContinues},
	"item":                {"queue.nack return, queue.claim", errContinues},
	"run":                 {"lock.release, job.claim", errContinues},
}

func TestWorkThatLosesItsGrant(t *testing.T) {
	for name, lose := range map[string]func(*work){
		"by an event": (*work).breakGrant,
		"while disconnected": func(w *work) {
			w.change(func(s *script) { s.isBroken = true })
			w.reconnect()
			w.sent() // A job's worker resends its waiting claim.
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachForm(t, script{}, afterALoss, func(w *work, want outcome) {
				done := w.given.Done()
				lose(w)
				w.wantLost(done, Broken)
				pass(workMargin - 2*moment)
				w.wantSent("while the function is stopping", "")
				w.finish(nil)
				w.wantInAnyOrder(want)
			})
		})
	}
}

func TestFailureAfterALossIsNotRecorded(t *testing.T) {
	forEachForm(t, script{}, outcomes{
		handles:         notOffered,
		"lock function": {"lock.release", errBroken},
		"leader":        afterALoss["leader"],
		"partition":     afterALoss["partition"],
		"item":          afterALoss["item"],
		"run":           afterALoss["run"],
	}, func(w *work, want outcome) {
		w.breakGrant()
		w.finish(errBroken)
		pass(workerBackoff)
		w.wantInAnyOrder(want)
	})
}

func TestReleaseRevealsALossThatTheClientHasMissed(t *testing.T) {
	for _, form := range []string{"lock", "leadership", "lock function"} {
		withWork(t, form, script{isBroken: true}, func(w *work) {
			w.finish(nil)
			wantLoss(w.t, receive(w.t, w.result), Broken)
		})
	}
}

// afterTheLease is like afterALoss if the lease has ended, so that nothing is left to release.
var afterTheLease = outcomes{
	"lock, leadership, lock function": {"", ErrLost},
	"claimed item":                    {"queue.ack", nil},
	"tick":                            {"slot.finish done", nil},
	"leader":                          {"election.campaign", errContinues},
	"partition":                       {"lock.acquire", errContinues},
	"item":                            {"queue.claim", errContinues},
	"run":                             {"job.claim", errContinues},
}

func TestWorkThatLosesItsLease(t *testing.T) {
	for name, lose := range map[string]func(*work){
		"by an event": func(w *work) { w.tell(fields{"event": "leaseEnded", "reason": "expired"}) },
		"by a keep-alive": func(w *work) {
			w.change(func(s *script) { s.endedLease = w.granted.Params["lease"] })
			pass(workTTL / 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachForm(t, script{}, afterTheLease, func(w *work, want outcome) {
				done := w.given.Done()
				lose(w)
				w.wantLost(done, Expired)
				w.wantOnlyLeaving()
				w.finish(nil)
				pass(workerBackoff)
				w.want(want)
			})
		})
	}
}

// wantOnlyLeaving fails if the client claims or gives up anything in the margin that starts now.
func (w *work) wantOnlyLeaving() {
	w.t.Helper()
	pass(workMargin - 2*moment)
	want := ""
	if w.is("partition") {
		want = "partition.leave"
	}
	w.wantSent("while the function is stopping", want)
}

func TestWorkWhoseKeepAlivesAreNotAnswered(t *testing.T) {
	for form := range forms {
		withWork(t, form, script{unanswered: "lease.keepalive"}, func(w *work) {
			done := w.given.Done()
			pass(trustedFor - moment)
			w.wantHeld()
			w.sent() // A job's worker resends its waiting claim on each new connection.
			pass(moment)
			w.wantLost(done, Unproven)
			pass(workMargin - moment)
			wantEqual(w.t, "the number of revocations within the margin", w.count("lease.revoke"), 0)
			pass(moment)
			wantEqual(w.t, "the number of revocations", w.count("lease.revoke"), 1)
		})
	}
}

func TestWelcomeReportsALeaseThatHasEnded(t *testing.T) {
	withWork(t, "lock", script{unanswered: "lease.keepalive"}, func(w *work) {
		done := w.given.Done()
		w.change(func(s *script) { s.endedLease = w.granted.Params["lease"] })
		w.reconnect()
		w.wantLost(done, Expired)
	})
}

func TestLeaseHandleReportsEachLoss(t *testing.T) {
	for name, test := range map[string]struct {
		lose   func(n *grantingNode, id string)
		reason LossReason
	}{
		"an event": {func(n *grantingNode, id string) {
			n.last("hello").send(fields{"event": "leaseEnded", "lease": id, "reason": "expired"})
		}, Expired},
		"a keep-alive": {func(n *grantingNode, id string) {
			n.change(func(s *script) { s.endedLease = id })
			pass(workTTL / 3)
		}, Expired},
		"unanswered keep-alives": {func(n *grantingNode, _ string) {
			n.change(func(s *script) { s.unanswered = "lease.keepalive" })
			pass(trustedFor)
		}, Unproven},
		"a suspension": {func(n *grantingNode, _ string) {
			n.suspend(trustedFor)
			pass(time.Second)
		}, Unproven},
		"a restore": {func(n *grantingNode, _ string) { n.restore() }, Revoked},
		"Close":     {func(n *grantingNode, _ string) { n.c.Close() }, Revoked},
	} {
		t.Run(name, func(t *testing.T) {
			atGrantingNode(t, script{}, func(n *grantingNode) {
				lease := must(n.c.Lease(n.ctx))
				done := lease.Context().Done() // A later call would read the clock itself.
				test.lose(n, lease.ID())
				pass(0)
				wantEqual(n.t, "whether the context is done", isClosed(done), true)
				wantLoss(n.t, context.Cause(lease.Context()), test.reason)
			})
		})
	}
}

func TestStuckPartitionFailsItsWorker(t *testing.T) {
	withWork(t, "partition", script{}, func(w *work) {
		w.breakGrant()
		pass(workMargin + stuckTTLs*workTTL - moment)
		w.want(outcome{"", errContinues})
		pass(moment)
		w.wantResult(ErrStuck)
	})
}

func TestHandlerThatNeverLookedHasFinishedAfterALoss(t *testing.T) {
	for form, want := range map[string]string{"item": "queue.ack", "run": "slot.finish"} {
		withWork(t, form, script{}, func(w *work) {
			w.breakGrant()
			w.finish(nil)
			wantEqual(w.t, "the number of "+want, w.count(want), 1)
		})
	}
}

const timeLimit = 10 * time.Second

// toldAt is when the holder of a grant with timeLimit must stop.
const toldAt = timeLimit/100*99 - timeLimit/5

func TestWorkThatReachesItsTimeLimit(t *testing.T) {
	forEachForm(t, script{limit: timeLimit}, outcomes{
		"lock, lock function": {"lock.release", ErrLost},
		"leadership":          {"election.resign", ErrLost},
		"claimed item":        {"queue.ack", nil},
		"leader":              {"election.resign, election.campaign", errContinues},
		"partition":           {"lock.release, lock.acquire", errContinues},
		"item":                {"queue.nack retry, queue.claim", errContinues},
		"tick, run":           notOffered,
	}, func(w *work, want outcome) {
		done := w.given.Done()
		pass(toldAt - moment)
		w.wantHeld()
		wantEqual(w.t, "the remaining time", w.held.Remaining(), moment)
		pass(moment)
		w.wantLost(done, Expired)
		pass(timeLimit / 5)
		w.wantSent("while the function is stopping", "")
		w.finish(nil)
		w.want(want)
	})
}

func TestRunThatReachesMaxRunStaysClaimedAndFails(t *testing.T) {
	withWork(t, "run", script{limit: timeLimit}, func(w *work) {
		done := w.given.Done()
		pass(timeLimit - moment)
		w.wantHeld()
		pass(moment)
		w.wantTold(done)
		wantError(w.t, context.Cause(w.given), context.DeadlineExceeded)
		pass(2 * workTTL)
		wantEqual(w.t, "the run's error", w.held.Err(), nil)
		w.wantSent("while the function is stopping", "")
		w.finish(nil)
		w.want(outcome{"slot.finish failed", errContinues})
	})
	withWork(t, "run", script{limit: timeLimit}, func(w *work) {
		pass(timeLimit)
		w.finish(nil) // This handler has never consulted its context.
		w.want(outcome{"slot.finish failed", errContinues})
	})
}

func TestRunThatPassesMaxRunInASuspensionStaysClaimed(t *testing.T) {
	// Only the worker enforces MaxRun, so a late order to stop cannot cause an overlap.
	withWork(t, "run", script{limit: timeLimit}, func(w *work) {
		done := w.given.Done()
		pass(timeLimit - time.Second)
		w.suspend(2 * time.Second)
		pass(time.Second)
		w.wantTold(done)
		wantEqual(w.t, "the run's error", w.held.Err(), nil)
		w.wantSent("while the function is stopping", "")
		w.finish(nil)
		w.want(outcome{"slot.finish failed", errContinues})
	})
}

func TestGrantThatArrivesAfterItsTimeLimitStartsNoWork(t *testing.T) {
	whileWaiting(t, func(w *work, claim *request) {
		w.change(func(s *script) { s.limit = timeLimit })
		pass(toldAt)
		w.respond(claim)
		pass(0)
		// The caller of Queue.Claim gets the lost item. The cluster sets no deadline for a run.
		wantEqual(w.t, "whether work starts", len(w.calls) > 0, w.is("claimed item, tick, run"))
	})
}

// checks contains the ways in which a function can find out that it must stop.
var checks = map[string]func(*work) bool{
	"Err":       func(w *work) bool { return w.held.Err() != nil },
	"Remaining": func(w *work) bool { return w.held.Remaining() == 0 },
	"ctx.Err":   func(w *work) bool { return w.given.Err() != nil },
	"ctx.Done":  func(w *work) bool { return isClosed(w.given.Done()) },
}

// wantNoticedAtOnce fails unless each check, as the first one after skip, reveals the loss.
func wantNoticedAtOnce(t *testing.T, s script, reason LossReason, skip func(*work)) {
	for name, mustStop := range checks {
		t.Run(name, func(t *testing.T) {
			for form := range forms {
				if s.limit > 0 && (form == "tick" || form == "run") {
					continue // The cluster does not enforce a time limit for a run.
				}
				withWork(t, form, s, func(w *work) {
					wantEqual(w.t, "the first check", mustStop(w), false)
					skip(w)
					wantEqual(w.t, "the second check", mustStop(w), true)
					wantLoss(w.t, context.Cause(w.given), reason)
				})
			}
		})
	}
}

func TestFrozenWorkNoticesItsLossBeforeAnyTimer(t *testing.T) {
	wantNoticedAtOnce(t, script{}, Unproven, func(w *work) { w.freeze(trustedFor) })
}

func TestLateKeepAliveResponseDoesNotUndoALoss(t *testing.T) {
	for form := range forms {
		withWork(t, form, script{unanswered: "lease.keepalive"}, func(w *work) {
			done := w.given.Done()
			pass(workTTL / 3)
			w.freeze(trustedFor - workTTL/3)
			w.last("lease.keepalive").answer()
			pass(0)
			w.wantLost(done, Unproven)
		})
	}
}

func TestGrantThatArrivesAfterAFreezeStartsNoWork(t *testing.T) {
	whileWaiting(t, func(w *work, claim *request) {
		w.change(func(s *script) { s.unanswered = "lease.keepalive" })
		w.freeze(trustedFor)
		w.respond(claim)
		pass(time.Second)
		wantEqual(w.t, "the number of calls", len(w.calls), 0)
	})
}

// A hookedCodec calls a function between the arrival of an item and the start of its handler.
type hookedCodec struct {
	TextCodec
	hook func()
}

func (c hookedCodec) Decode(data []byte) (string, error) {
	c.hook()
	return c.TextCodec.Decode(data)
}

func TestItemThatMustNotStartAfterItsArrivalIsGivenBack(t *testing.T) {
	for name, event := range map[string]func(*grantingNode){
		"the worker stops":   func(n *grantingNode) { n.stop() },
		"the limit has come": func(n *grantingNode) { n.freeze(toldAt) },
	} {
		t.Run(name, func(t *testing.T) {
			atGrantingNode(t, script{limit: timeLimit}, func(n *grantingNode) {
				q := NewQueue[string](n.c, "q").WithCodec(hookedCodec{hook: func() { event(n) }})
				go q.Work(n.ctx, func(context.Context, *Item[string]) error {
					n.t.Error("the handler was called")
					return nil
				}, WorkerTTL(workTTL))
				pass(moment)
				wantEqual(n.t, "the number of items given back", n.count("queue.nack"), 1)
			})
		})
	}
}

func TestHandOverDoesNotHideThatAFrozenPartitionIsLost(t *testing.T) {
	withWork(t, "partition", script{}, func(w *work) {
		done := w.given.Done()
		w.freeze(trustedFor)
		w.stop()
		pass(0)
		w.wantLost(done, Unproven)
	})
}

var withoutJobClaims = strings.NewReplacer("job.claim, ", "", ", job.claim", "")

func TestWorkThatReturnsRightAfterAFreeze(t *testing.T) {
	forEachForm(t, script{}, outcomes{
		"lock, lock function": {"lock.release", ErrLost},
		"leadership":          {"election.resign", ErrLost},
		"claimed item":        {"queue.ack", nil},
		"tick":                {"slot.finish done", nil},
		"leader":              {"election.resign, election.campaign", errContinues},
		"partition":           {"", errContinues},
		"item":                {"queue.nack retry, queue.claim", errContinues},
		"run":                 {"lock.release", errContinues},
	}, func(w *work, want outcome) {
		w.wantHeld()
		w.freeze(trustedFor)
		w.finish(nil)
		// A job's worker replaces its waiting claim only if it sees the loss before the return.
		wantEqual(w.t, "the requests", withoutJobClaims.Replace(w.sent()), want.sent)
		w.wantResult(want.result)
		pass(firstRestartBackoff)
		wantEqual(w.t, "the number of further calls", len(w.calls), 0)
	})
}

func TestSuspendedWorkNoticesItsLossBeforeAnyTimer(t *testing.T) {
	wantNoticedAtOnce(t, script{}, Unproven, func(w *work) { w.suspend(trustedFor) })
}

func TestSuspendedWorkNoticesItsTimeLimitBeforeAnyTimer(t *testing.T) {
	wantNoticedAtOnce(t, script{limit: timeLimit}, Expired, func(w *work) { w.suspend(toldAt) })
}

func TestBlockedWorkIsWokenWithinASecondOfASuspension(t *testing.T) {
	for form := range forms {
		withWork(t, form, script{}, func(w *work) {
			done := w.given.Done()
			w.suspend(trustedFor)
			pass(time.Second)
			w.wantLost(done, Unproven)
		})
	}
}

const drainTime = 40 * time.Second

func TestWorkWhoseCallerCancelsItsContext(t *testing.T) {
	forEachForm(t, script{}, outcomes{
		"lock, lock function": {"lock.release", nil},
		"leadership, leader":  {"election.resign", nil},
		"claimed item":        {"queue.ack", nil},
		"tick":                {"slot.finish done", nil},
		"partition":           {"lock.release, lease.revoke", nil},
		"item":                {"queue.ack, lease.revoke", nil},
		"run":                 {"slot.finish done, lease.revoke", nil},
	}, func(w *work, want outcome) {
		done := w.given.Done()
		w.stop()
		w.wantOnlyLeaving()
		switch {
		case w.is("partition"):
			w.wantTold(done)
			wantError(w.t, context.Cause(w.given), ErrHandOver)
		case w.is("lock function, leader"):
			w.wantTold(done)
		default:
			w.wantHeld()
		}
		wantEqual(w.t, "the hold's error", w.held.Err(), nil)
		w.want(outcome{"", errContinues})
		w.finish(nil)
		w.want(want)
	})
}

func TestHandlerThatOutlastsTheDrainTimeIsGivenBack(t *testing.T) {
	for form, sent := range map[string]string{"item": "queue.nack return", "run": "lock.release"} {
		withWork(t, form, script{}, func(w *work) {
			done := w.given.Done()
			w.stop()
			pass(drainTime - moment)
			w.wantHeld()
			pass(moment)
			w.wantTold(done)
			pass(4 * workTTL)
			wantEqual(w.t, "the hold's error", w.held.Err(), nil)
			w.want(outcome{"", errContinues})
			w.finish(nil)
			w.want(outcome{sent + ", lease.revoke", nil})
		}, Drain(drainTime))
		for _, drain := range []time.Duration{0, drainTime} {
			withWork(t, form, script{}, func(w *work) {
				if w.stop(); drain > 0 {
					pass(drain)
				}
				w.finish(nil) // The handler may have obeyed the context of Work instead of its own.
				w.want(outcome{sent + ", lease.revoke", nil})
			}, Drain(drain))
		}
	}
}

func TestPartitionIsKeptAfterItsGrace(t *testing.T) {
	for name, handOver := range map[string]func(*work){
		"stopped": func(w *work) { w.stop() },
		"moved": func(w *work) {
			w.tell(fields{"id": w.last("partition.observe").ID, "event": "share", "joined": true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWork(t, "partition", script{}, func(w *work) {
				done := w.given.Done()
				handOver(w)
				pass(drainTime - moment)
				w.wantTold(done)
				wantEqual(w.t, "the partition's error", w.held.Err(), nil)
				wantEqual(w.t, "the number of early reports", w.logged("a function is stuck"), 0)
				pass(moment)
				wantEqual(w.t, "the number of reports", w.logged("a function is stuck"), 1)
				pass(10 * workTTL)
				w.wantResult(ErrStuck)
				wantEqual(w.t, "the error of the stuck partition", w.held.Err(), nil)
				wantEqual(w.t, "the early releases", w.count("lock.release")+w.count("lease.revoke"), 0)
				w.finish(nil)
				pass(moment)
				wantEqual(w.t, "the number of revocations", w.count("lease.revoke"), 1)
				wantEqual(w.t, "the number of releases", w.count("lock.release"), 1)
			}, Grace(drainTime))
		})
	}
}

func TestCloseWaitsForWorkAndForItsLastRequest(t *testing.T) {
	forEachForm(t, script{unanswered: lastRequests}, outcomes{
		handles:         notOffered,
		"lock function": {"lock.release", ErrClosed},
		"leader":        {"election.resign", ErrClosed},
		"partition":     {"lock.release", ErrClosed},
		"item":          {"queue.nack return", ErrClosed},
		"run":           {"lock.release", ErrClosed},
	}, func(w *work, want outcome) {
		done := w.given.Done()
		closed := background(w.c.Close)
		pass(0)
		w.wantTold(done)
		w.wantOnlyLeaving()
		w.finish(nil)
		w.wantResult(errContinues) // The program could otherwise exit before the request is sent.
		w.wantRevocationAfter(want, closed)
	})
}

// wantRevocationAfter fails unless Close revokes the lease after the response to the last request.
func (w *work) wantRevocationAfter(want outcome, closed <-chan error) {
	w.t.Helper()
	pass(closeWithin / 2)
	w.wantSent("before the response", want.sent)
	wantEqual(w.t, "the number of results of Close", len(closed), 0)
	w.answerLastRequest()
	w.want(outcome{"lease.revoke", want.result})
	wantEqual(w.t, "the result of Close", receive(w.t, closed), nil)
}

func TestCloseWaitsForTheResultOfFinishedWork(t *testing.T) {
	forEachForm(t, script{unanswered: lastRequests}, outcomes{
		"lock, lock function": {"lock.release", nil},
		"leadership, leader":  {"election.resign", nil},
		"claimed item":        {"queue.ack", nil},
		"tick":                {"slot.finish done", ErrOutcomeUnknown},
		"item":                {"queue.ack", ErrClosed},
		"run":                 {"slot.finish done", ErrClosed},
		"partition":           notOffered,
	}, func(w *work, want outcome) {
		w.finish(nil)
		w.wantRevocationAfter(want, background(w.c.Close))
	})
}

func TestCloseDuringAReconnectWaitsForTheResultOfFinishedWork(t *testing.T) {
	forEachForm(t, script{unanswered: lastRequests}, outcomes{
		"claimed item": {"queue.ack", nil},
		"tick":         {"slot.finish done", ErrOutcomeUnknown},
		"item":         {"queue.ack", ErrClosed},
		"run":          {"job.claim, slot.finish done", ErrClosed},

		"lock, lock function, leadership, leader, partition": notOffered,
	}, func(w *work, want outcome) {
		w.finish(nil)
		w.sent()
		endOutage := w.startOutage()
		closed := background(w.c.Close)
		pass(0)
		endOutage()
		w.wantRevocationAfter(want, closed)
	})
}

func TestCloseInAnOutageWaitsLongerOnlyForAResult(t *testing.T) {
	for form, want := range map[string]time.Duration{
		"lock": closeWithin, "claimed item": 2 * closeWithin, "tick": 2 * closeWithin,
	} {
		withWork(t, form, script{unanswered: lastRequests}, func(w *work) {
			w.finish(nil)
			defer w.startOutage()()
			began := time.Now()
			wantError(w.t, w.c.Close(), ErrUnavailable)
			wantEqual(w.t, "the duration of Close", time.Since(began), want)
		})
	}
}

func TestCloseEndsAWaitAtOnce(t *testing.T) {
	whileWaiting(t, func(w *work, _ *request) {
		closed := background(w.c.Close)
		pass(0)
		wantEqual(w.t, "the number of results of Close", len(closed), 1)
		w.wantResult(ErrClosed)
	})
}

func TestCloseRevokesTheLeaseOfWorkThatContinues(t *testing.T) {
	forEachForm(t, script{}, outcomes{
		handles:                                 {sent: "lease.revoke"},
		"lock function, leader, partition, run": {sent: "lease.revoke"},
		"item":                                  {sent: "queue.nack return, lease.revoke"},
	}, func(w *work, want outcome) {
		done := w.given.Done()
		closed := background(w.c.Close)
		if !w.hasHandle() {
			w.wantOnlyLeaving()
			pass(2 * moment)
		}
		w.wantSent("in the end", want.sent)
		w.wantTold(done)
		wantLoss(w.t, w.held.Err(), Revoked)
		wantEqual(w.t, "whether Close succeeds", receive(w.t, closed) == nil, w.hasHandle())
	})
}

func TestHandlerThatNeverLookedHasFinishedDuringCloseOnlyWithFinishOnClose(t *testing.T) {
	for _, test := range []struct {
		form          string
		finishOnClose bool
		sent          string
	}{
		{"item", false, "queue.nack return"},
		{"item", true, "queue.ack"},
		{"run", false, "lock.release"},
		{"run", true, "slot.finish done"},
	} {
		withWork(t, test.form, script{unanswered: lastRequests}, func(w *work) {
			w.c.settings.FinishOnClose = test.finishOnClose
			closed := background(w.c.Close)
			pass(time.Second)
			w.finish(nil)
			w.wantRevocationAfter(outcome{test.sent, ErrClosed}, closed)
		})
	}
}
