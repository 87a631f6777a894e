package holdfast

import (
	"context"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

type nextFunc = func(context.Context) error

func connectWithInterceptor(t *testing.T, intercept Interceptor) *Client {
	c := must(Connect(Options{Endpoints: cluster.Endpoints, Intercept: intercept}))
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestInterceptorCannotDetachAHandlerFromItsItem(t *testing.T) {
	_, ctx, name := connect(t)
	c := connectWithInterceptor(t, func(_ context.Context, _ *Operation, next nextFunc) error {
		foreign, cancel := context.WithCancel(context.WithValue(context.Background(), requestKey{}, "A"))
		cancel()
		return next(foreign)
	})
	queue := NewQueue[int](c, name)
	must(queue.Push(ctx, 1))
	var value any
	var cause error
	handle := func(inner context.Context, _ *Item[int]) error {
		must(queue.Purge(ctx, AllItems(), ""))
		<-inner.Done()
		value, cause = inner.Value(requestKey{}), context.Cause(inner)
		return nil
	}
	must(0, queue.Work(ctx, handle, UntilEmpty()))
	if _, lost := cause.(*LostError); value != "A" || !lost {
		t.Errorf("the context has the value %v and the cause %v", value, cause)
	}
}

func TestInterceptorThatExitsItsGoroutineLeaksNoLock(t *testing.T) {
	other, ctx, name := connect(t)
	granted := make(chan error)
	c := connectWithInterceptor(t, func(ctx context.Context, _ *Operation, next nextFunc) error {
		granted <- next(ctx)
		runtime.Goexit()
		return nil
	})
	go c.Lock(name).Acquire(ctx)
	must(0, <-granted)
	must(other.Lock(name).Acquire(ctx))
}

func TestLabelsNeverTakeAPushBeyondALimit(t *testing.T) {
	_, ctx, name := connect(t)
	for _, limit := range []struct{ labels, length, size int }{{1, 256, 4090}, {16, 1, 0}} {
		c := connectWithInterceptor(t, func(ctx context.Context, op *Operation, next nextFunc) error {
			for i := range limit.labels {
				op.Labels[strconv.Itoa(i)] = strings.Repeat("x", limit.length)
			}
			return next(ctx)
		})
		values := make([]string, 1000)
		for i := range values {
			values[i] = strings.Repeat("x", limit.size)
		}
		queue := NewQueue[string](c, name)
		must(queue.PushAll(ctx, values))
		wantEqual(t, "the number of labels", len(must(queue.Claim(ctx, 1))[0].Labels), 0)
		must(queue.Purge(ctx, AllItems(), ""))
	}
}
