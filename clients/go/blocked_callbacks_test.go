package holdfast

import (
	"context"
	"testing"
	"time"
)

func TestBlockedCallbacksDoNotHideOtherLosses(t *testing.T) {
	c, ctx, name, warnings := connectWithWarnings(t)
	for len(warnings) < cap(warnings) {
		warnings <- nil // The logger blocks too.
	}
	defer func() {
		for range cap(warnings) {
			<-warnings
		}
	}()
	told, finish := make(chan error, 3), make(chan struct{})
	defer close(finish)
	for _, suffix := range []string{"a", "b", "c"} {
		h := must(c.Lock(name + suffix).Acquire(ctx))
		context.AfterFunc(h.Context(), func() {
			told <- h.Err()
			<-finish
		})
	}
	c.clock.slept.Add(int64(time.Hour))
	for range cap(told) {
		wantLoss(t, receive(t, told), Unproven)
	}
}
