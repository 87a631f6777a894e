package holdfast

import (
	"context"
	"math/rand/v2"
	"time"
)

// Each delay of an announcement is chosen at random between its base and twice its base.
const (
	firstAnnouncementBackoff = time.Second
	maxAnnouncementBackoff   = 5 * time.Minute
)

// An announcement is a call with which a worker tells the cluster something that only operators
// need. The call never delays or fails the worker. The cluster may be unreachable or have no room,
// so the call is retried with growing delays until the cluster has stored it.
type announcement struct{ cancel context.CancelFunc }

// send replaces any earlier announcement. The retries stop when the worker stops claiming.
func (a *announcement) send(w *worker, op string, params fields) {
	if a.cancel != nil {
		a.cancel()
	}
	ctx, cancel := context.WithCancel(w.claiming)
	a.cancel = cancel
	w.handlers.Add(1)
	go func() {
		defer w.handlers.Done()
		defer cancel()
		for delay := firstAnnouncementBackoff; ctx.Err() == nil; {
			result := struct{ Stored bool }{true}
			if w.c.Call(ctx, op, params, &result) == nil && result.Stored {
				return
			}
			sleep(ctx, delay+rand.N(delay))
			delay = min(4*delay, maxAnnouncementBackoff)
		}
	}()
}
