//go:build go1.25

package holdfast

import (
	"context"
	"testing"
	"time"
)

func TestFunctionIsReportedOnceAStopTimeAfterAnyOrder(t *testing.T) {
	const item, other = 6 * time.Second, 3 * time.Second
	for name, test := range map[string]struct {
		after     time.Duration
		callbacks int
		order     func(*virtualNode)
	}{
		"a lost item": {item, 1, func(n *virtualNode) {
			n.consume(hanging[*Item[int]](n.hang))
			n.grant(0).loseItem("deleted")
		}},
		"a drained queue": {item + time.Second, 1, func(n *virtualNode) {
			n.consume(hanging[*Item[int]](n.hang), Drain(time.Second))
			n.grant(0)
			n.stop()
		}},
		"a closed queue": {item, 1, func(n *virtualNode) {
			n.consume(hanging[*Item[int]](n.hang))
			n.grant(0)
			go n.c.Close()
		}},
		"an overdue run": {other + time.Second, 1, func(n *virtualNode) {
			n.run(time.Second, hanging[*Run](n.hang))
		}},
		"a stopped run": {other, 1, func(n *virtualNode) {
			r := n.run(0, hanging[*Run](n.hang))
			r.send(fields{"event": "yield", "lease": r.Params["lease"], "key": "k", "stop": true})
		}},
		"a drained job": {other, 1, func(n *virtualNode) {
			n.run(0, hanging[*Run](n.hang), Drain(0))
			n.stop()
		}},
		"a hand-over": {other + time.Second, 1, func(n *virtualNode) {
			n.own(hanging[*Partition](n.hang), Grace(other+time.Second))
			n.stop()
		}},
		"a hand-over without a grace period": {other, 1, func(n *virtualNode) {
			n.own(hanging[*Partition](n.hang), Grace(0))
			n.stop()
		}},
		"a closed partition": {other, 1, func(n *virtualNode) {
			n.own(hanging[*Partition](n.hang))
			go n.c.Close()
		}},
		"a cancelled lock": {other, 0, func(n *virtualNode) {
			go n.c.Lock("a").Run(n.ctx, hanging[*Held](n.hang))
			pass(0)
			n.stop()
		}},
	} {
		atVirtualNode(t, "", func(n *virtualNode) {
			test.order(n)
			pass(test.after - time.Millisecond)
			wantEqual(n.t, "the number of early records about "+name, n.logged("level=ERROR msg=\"holdfast: a function is stuck"), 0)
			for _, d := range []time.Duration{time.Millisecond, 5 * time.Minute} {
				pass(d)
				wantEqual(n.t, "the number of records about "+name, n.logged("level=ERROR msg=\"holdfast: a function is stuck"), 1)
				wantEqual(n.t, "the number of errors about "+name, len(n.errors()), test.callbacks)
			}
			for _, err := range n.errors() {
				wantError(n.t, err, ErrStuck)
			}
		})
	}
}

func TestHandlerThatContinuesAfterItsAckIsStuckOnlyAfterTheDrainAndNeverFatal(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		result := n.consume(func(ctx context.Context, item *Item[int]) error {
			check(item.Ack(ctx))
			<-n.hang
			return nil
		})
		n.grant(time.Minute)
		pass(5 * time.Minute)
		wantEqual(n.t, "the number of errors", len(n.errors()), 0)
		n.stop()
		pass(5 * time.Minute)
		wantEqual(n.t, "the number of errors after the drain", len(n.errors()), 1)
		wantEqual(n.t, "the number of results", len(result), 0)
	})
}

func TestErrorCallbackMayCloseTheClient(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		closed := make(chan error, 1)
		go NewQueue[int](n.c, "q").Work(n.ctx, hanging[*Item[int]](n.hang), OnError(func(error) { closed <- n.c.Close() }))
		n.grant(0).loseItem("deleted")
		receive(n.t, closed)
	})
}

func TestQueueWorkerFailsOnlyIfItsStuckHandlersArePastMaxRun(t *testing.T) {
	for _, test := range []struct {
		maxRun, failsAfter time.Duration
		reason             string
	}{
		{0, never, "deleted"},
		{0, 66 * time.Second, "overdue"},
		{1000 * time.Second, 1050 * time.Second, "deleted"}, // 99 % of the limit, and twice the TTL
	} {
		atVirtualNode(t, "", func(n *virtualNode) {
			result := n.consume(hanging[*Item[int]](n.hang))
			n.grant(test.maxRun).loseItem(test.reason)
			pass(min(test.failsAfter, time.Hour) - time.Millisecond)
			wantEqual(n.t, "the number of early results", len(result), 0)
			if pass(time.Millisecond); test.failsAfter < never {
				wantEqual(n.t, "the number of results", len(result), 1)
				wantError(n.t, receive(n.t, result), ErrStuck)
			}
		})
	}
}
