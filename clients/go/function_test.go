package holdfast

import (
	"context"
	"testing"
)

func TestOnlyAHandlerThatHasLookedIsInterrupted(t *testing.T) {
	type key struct{}
	for name, test := range map[string]struct {
		look func(*hold)
		want verdict
	}{
		"Value":         {func(h *hold) { h.Context().Value(key{}) }, workDone},
		"Done":          {func(h *hold) { h.Context().Done() }, workInterrupted},
		"ctx.Err":       {func(h *hold) { _ = h.Context().Err() }, workInterrupted},
		"Cause":         {func(h *hold) { _ = context.Cause(h.Context()) }, workInterrupted},
		"AfterFunc":     {func(h *hold) { context.AfterFunc(h.Context(), func() {}) }, workInterrupted},
		"Err":           {func(h *hold) { _ = h.Err() }, workInterrupted},
		"Remaining":     {func(h *hold) { h.Remaining() }, workInterrupted},
		"YieldRequests": {func(h *hold) { (&Held{h}).YieldRequests() }, workInterrupted},
		"a failed Extend": {func(h *hold) {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			_ = (&Item[int]{hold: h}).Extend(ctx)
		}, workInterrupted},
	} {
		n := newFakeNode(t, "queue.claim")
		h := claimItem(n, n.client()).hold
		h.watched.Store(false)
		test.look(h)
		h.cancel(errWorkerStopping)
		got, _ := judge(h, nil, false)
		wantEqual(t, "the verdict after "+name, got, test.want)
	}
}
