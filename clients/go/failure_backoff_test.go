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
func (n *virtualNode) deliver(count int, isFailing bool, value string) string {
	var waits []time.Duration
	for range count {
		began := time.Now()
		r := n.next("queue.claim")
		waits = append(waits, time.Since(began))
		item := fields{"token": r.ID, "attempt": 2, "value": value}
		r.send(fields{"id": r.ID, "ok": fields{"items": []fields{item}, "isFailing": isFailing, "othersClaimed": 1}})
	}
	return fmt.Sprint(waits)
}

func TestTheVerdictOfTheNodePausesTheClaims(t *testing.T) {
	for _, value := range []string{"0", "undecodable"} {
		atVirtualNode(t, "", func(n *virtualNode) {
			n.consume(failAfter)
			wantEqual(n.t, "the pauses without a verdict", n.deliver(7, false, value), "[0s 0s 0s 0s 0s 0s 0s]")
			wantEqual(n.t, "the pauses", n.deliver(9, true, value), "[0s 250ms 500ms 1s 2s 4s 8s 10s 10s]")
			wantEqual(n.t, "the number of warnings", n.logged("gives way"), 1)
			wantEqual(n.t, "the pauses after the verdict", n.deliver(2, false, value), "[10s 0s]")
			wantEqual(n.t, "the pauses after a new verdict", n.deliver(2, true, value), "[0s 250ms]")
		})
	}
}

func TestMaxPauseLimitsThePause(t *testing.T) {
	for limit, want := range map[time.Duration]string{
		0:                      "[0s 0s 0s]",
		300 * time.Millisecond: "[0s 250ms 300ms]",
	} {
		atVirtualNode(t, "", func(n *virtualNode) {
			n.consume(failAfter, MaxPause(limit))
			wantEqual(n.t, "the pauses", n.deliver(3, true, "0"), want)
		})
	}
}

func TestASuccessOrAStopEndsThePause(t *testing.T) {
	for _, stops := range []bool{false, true} {
		atVirtualNode(t, "", func(n *virtualNode) {
			finish := make(chan struct{})
			result := n.consume(hanging[*Item[int]](finish), Concurrency(4))
			n.grant(0)
			n.deliver(5, true, "undecodable")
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
