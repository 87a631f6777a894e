package holdfast

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

// claimItem claims an item from a node that holds queue.claim back.
func claimItem(n *fakeNode, c *Client) *Item[int] {
	items := make(chan []*Item[int])
	go func() { items <- must(NewQueue[int](c, "q").Claim(context.Background(), 1)) }()
	grantItem(n)
	return receive(n.t, items)[0]
}

func grantItem(n *fakeNode) {
	r := n.next("queue.claim")
	r.send(fields{"id": r.ID, "ok": fields{"items": []fields{{"token": 7, "value": "1"}}}})
}

func TestItemEndsAlthoughItsContextIsDone(t *testing.T) {
	n := newFakeNode(t, "queue.claim", "queue.ack", "queue.nack")
	c := n.client()
	done, cancel := context.WithTimeout(context.Background(), 0)
	defer cancel()
	for _, test := range []struct {
		op  string
		end func(*Item[int]) error
	}{
		{"queue.ack", func(item *Item[int]) error { return item.Ack(done) }},
		{"queue.nack", func(item *Item[int]) error { return item.Fail(done, done.Err()) }},
		{"queue.nack", func(item *Item[int]) error { return item.Return(done, 0) }},
	} {
		item := claimItem(n, c)
		result := background(func() error { return test.end(item) })
		n.next(test.op).answer()
		// On a busy machine, the call may stop waiting for the response.
		if err := receive(t, result); err != nil && !errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("%s failed: %v", test.op, err)
		}
		receive(t, item.Context().Done())
	}
}

func TestItemEndsAlthoughItsContextEndsBehindOtherRequests(t *testing.T) {
	n := newFakeNode(t, "queue.claim", "queue.nack")
	c := n.client()
	item := claimItem(n, c)
	for range maxInFlight {
		c.permits <- struct{}{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	wantError(t, item.Return(ctx, 0), ErrOutcomeUnknown)
	n.next("queue.nack").answer()
	receive(t, item.Context().Done())
	wantEqual(t, "the number of permits in use", len(c.permits), maxInFlight)
}

// closeDuring closes a client while start is executing work, which outlasts closeWithin.
func closeDuring(n *fakeNode, c *Client, start func(work func(context.Context) error)) func() error {
	running, finish := make(chan struct{}), make(chan struct{})
	start(func(ctx context.Context) error {
		close(running)
		<-finish
		return ctx.Err()
	})
	receive(n.t, running)
	closed := background(c.Close)
	return func() error {
		close(finish)
		return receive(n.t, closed)
	}
}

func TestCloseKeepsLeasesWhileFunctionsStopWithinTheirMargin(t *testing.T) {
	n, ctx := newFakeNode(t, "queue.claim"), testContext(t)
	lock := func(c *Client) func() error {
		return closeDuring(n, c, func(work func(context.Context) error) {
			go c.Lock("a").Run(ctx, func(ctx context.Context, h *Held) error {
				c.mu.Lock() // A lease that is being replaced must not be revoked early either.
				c.session.forsake(h.lease)
				c.mu.Unlock()
				defer context.AfterFunc(ctx, func() {
					c.mu.Lock()
					defer c.mu.Unlock()
					c.tidy(h.lease)
				})()
				return work(ctx)
			})
		})
	}
	finishLock := lock(n.client())
	worker := newClient(t, Options{Endpoints: []string{n.URL}, Margin: time.Millisecond})
	finishItem := closeDuring(n, worker, func(work func(context.Context) error) {
		handle := func(ctx context.Context, _ *Item[int]) error { return work(ctx) }
		go NewQueue[int](worker, "q").Work(ctx, handle, WorkerTTL(time.Hour))
		grantItem(n)
	})
	other := newFakeNode(t)
	hasty := newClient(t, Options{Endpoints: []string{other.URL}, Margin: time.Millisecond})
	finishLate := closeDuring(other, hasty, func(work func(context.Context) error) {
		go hasty.Lock("a").Run(ctx, func(ctx context.Context, _ *Held) error { return work(ctx) })
	})

	// The last client gives up after closeWithin, and the other clients began to close earlier.
	receive(t, hasty.closed.Done())
	wantEqual(t, "the number of revoked leases", n.count("lease.revoke"), 0)
	for i, finish := range []func() error{finishLock, finishItem, finishLate} {
		err := finish()
		if overran := err != nil && strings.Contains(err.Error(), "still running"); overran != (i == 2) {
			t.Errorf("Close of client %d returned %v", i, err)
		}
	}
}
