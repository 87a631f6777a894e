//go:build go1.25

package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// failAfter fails after as many seconds as the item says, and succeeds for a negative number.
func failAfter(_ context.Context, item *Item[int]) error {
	if item.Value < 0 {
		return nil
	}
	time.Sleep(time.Duration(item.Value) * time.Second)
	return errBroken
}

// deliver grants an item count times, and returns how long the worker took for each claim.
func (n *virtualNode) deliver(count, attempt int, value string) string {
	var waits []time.Duration
	for range count {
		began := time.Now()
		r := n.next("queue.claim")
		waits = append(waits, time.Since(began))
		item := fields{"token": r.ID, "attempt": attempt, "value": value}
		r.send(fields{"id": r.ID, "ok": fields{"items": []fields{item}, "othersClaimed": 1}})
	}
	return fmt.Sprint(waits)
}

func TestImmediateFailuresPauseTheClaims(t *testing.T) {
	for _, value := range []string{"0", "undecodable"} {
		atVirtualNode(t, "", func(n *virtualNode) {
			n.consume(failAfter)
			wantEqual(n.t, "the pauses", n.deliver(13, 1, value), "[0s 0s 0s 0s 0s 250ms 500ms 1s 2s 4s 8s 10s 10s]")
			wantEqual(n.t, "the pauses after retries", n.deliver(3, 2, value), "[10s 0s 0s]")
			n.deliver(1, 1, "-1")
			wantEqual(n.t, "the pauses after a success", n.deliver(6, 1, value), "[0s 0s 0s 0s 0s 250ms]")
			wantEqual(n.t, "the number of warnings", n.logged("gives way"), 1)
		})
	}
}

func TestOnlyImmediateFirstFailuresCountUpToMaxPause(t *testing.T) {
	for _, test := range []struct {
		limit       time.Duration
		attempt     int
		value, want string
	}{
		{0, 1, "0", "[0s 0s 0s 0s 0s 0s 0s]"},
		{300 * time.Millisecond, 1, "0", "[0s 0s 0s 0s 0s 250ms 300ms]"},
		{time.Minute, 2, "0", "[0s 0s 0s 0s 0s 0s 0s]"},
		{time.Minute, 1, "1", "[0s 1s 1s 1s 1s 1s 1s]"},
	} {
		atVirtualNode(t, "", func(n *virtualNode) {
			n.consume(failAfter, MaxPause(test.limit))
			wantEqual(n.t, "the pauses", n.deliver(7, test.attempt, test.value), test.want)
		})
	}
}

func TestPausedWorkerClaimsOneItemUntilASuccessOrAStopEndsThePause(t *testing.T) {
	for _, stops := range []bool{false, true} {
		atVirtualNode(t, "", func(n *virtualNode) {
			finish := make(chan struct{})
			result := n.consume(hanging[*Item[int]](finish), Concurrency(4))
			n.grant(0)
			n.deliver(10, 1, "undecodable")
			r := n.next("queue.claim")
			wantEqual(n.t, "the limit", r.Params["limit"], any(1.0))
			r.send(fields{"id": r.ID, "ok": fields{"items": []fields{{"token": 99, "attempt": 1}}, "othersClaimed": 1}})
			if pass(time.Second); stops {
				n.stop()
			}
			close(finish)
			if pass(0); stops {
				wantEqual(n.t, "the number of results", len(result), 1)
			} else {
				wantEqual(n.t, "the number of claims", len(n.held), 1)
			}
		})
	}
}
