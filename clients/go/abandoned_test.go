package holdfast

import (
	"context"
	"testing"
	"time"
)

func TestAQuickCleanupEndsTheHoldingBack(t *testing.T) {
	c := &Client{clock: newClock(), closing: context.Background()}
	c.mu.Lock()
	defer c.mu.Unlock()
	abandon := func() *call {
		k := newCall("lock.acquire", nil, waiting|undoable)
		c.beginCleanup(k)
		return k
	}
	holdsBack := func() bool { return c.awaitCleanup(context.Background(), "lock.acquire", 0) != nil }

	slow := abandon()
	slow.cleanup.since -= slowCleanup
	if !holdsBack() {
		t.Fatal("an overdue cleanup did not hold back a request")
	}
	c.leaveCleanup(slow)

	// A start in the future keeps a pause of this test from making a cleanup slow.
	quick := abandon()
	quick.cleanup.since += time.Hour
	c.leaveCleanup(quick)
	abandon().cleanup.since += time.Hour
	if holdsBack() {
		t.Fatal("a request was held back on a healthy cluster")
	}
}
