package holdfasttest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/holdfasttest"
)

func wantOutcome(t *testing.T, stub *holdfasttest.Stub, outcome holdfasttest.Outcome, note string) {
	t.Helper()
	if stub.Outcome() != outcome || stub.Note() != note {
		t.Errorf("the stub reports %s %q, want %s %q", stub.Outcome(), stub.Note(), outcome, note)
	}
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestStubbedLockWorksWithoutCluster(t *testing.T) {
	t.Setenv("HOLDFAST_AUTH_TOKEN_FILE", t.TempDir()+"/missing")
	held, stub := holdfasttest.NewHeld(t, "orders/7", 42)
	if held.Name() != "orders/7" || held.Token() != 42 || held.Remaining() <= 0 {
		t.Errorf("the lock is %s with the token %d for %v", held.Name(), held.Token(), held.Remaining())
	}
	request := holdfast.YieldRequest{By: "ana", Why: "deploy", Grace: time.Second}
	if stub.RequestYield(request); <-held.YieldRequests() != request {
		t.Errorf("the holder has received another request")
	}
	succeed(t, held.Annotate(held.Context(), "half done"))
	wantOutcome(t, stub, holdfasttest.Pending, "half done")
	succeed(t, held.Release())
	stub.Break()
	wantOutcome(t, stub, holdfasttest.Released, "half done")

	leadership, stub := holdfasttest.NewLeadership(t, "scheduler", 43)
	succeed(t, leadership.Proclaim(leadership.Context(), "web1"))
	succeed(t, leadership.Release())
	wantOutcome(t, stub, holdfasttest.Released, "web1")
}

func TestStubReportsHowAnItemHasEnded(t *testing.T) {
	type item = holdfast.Item[chan int] // A channel cannot be encoded.
	ctx, failure := context.Background(), errors.New("no paper")
	for _, test := range []struct {
		end     func(*item) error
		outcome holdfasttest.Outcome
		note    string
	}{
		{func(it *item) error { return it.Extend(ctx) }, holdfasttest.Pending, ""},
		{func(it *item) error { return it.Ack(ctx) }, holdfasttest.Done, ""},
		{func(it *item) error { return it.Ack(ctx, holdfast.DeleteStep("a")) }, holdfasttest.Done, ""},
		{func(it *item) error { return it.Return(ctx, time.Hour) }, holdfasttest.Returned, ""},
		{func(it *item) error { return it.Fail(ctx, failure) }, holdfasttest.Failed, "no paper"},
		{
			func(it *item) error { return it.Fail(ctx, holdfast.Permanent(failure)) },
			holdfasttest.Dead, "no paper",
		},
	} {
		value := make(chan int)
		it, stub := holdfasttest.NewItem(t, value)
		if it.Value != value || it.Attempt != 1 {
			t.Errorf("the item is %+v", it)
		}
		succeed(t, test.end(it))
		wantOutcome(t, stub, test.outcome, test.note)
	}
}

func TestStubReportsHowARunHasEnded(t *testing.T) {
	at := time.Now()
	run, stub := holdfasttest.NewRun(t, "nightly", at)
	if run.Job != "nightly" || !run.ScheduledAt.Equal(at) || run.Attempt != 1 {
		t.Errorf("the run is %+v", run)
	}
	succeed(t, run.Finish(nil))
	wantOutcome(t, stub, holdfasttest.Done, "")

	run, stub = holdfasttest.NewRun(t, "nightly", at)
	succeed(t, run.Finish(errors.New("the disk is full")))
	wantOutcome(t, stub, holdfasttest.Failed, "the disk is full")
}

func TestBrokenStubStopsItsHolder(t *testing.T) {
	check := func(stub *holdfasttest.Stub, ctx context.Context, end func() error) {
		t.Helper()
		stub.Break()
		var loss *holdfast.LostError
		if !errors.As(context.Cause(ctx), &loss) || loss.Reason != holdfast.Broken {
			t.Errorf("the cause is %v, want a broken lock", context.Cause(ctx))
		}
		if err := end(); !errors.Is(err, holdfast.ErrLost) {
			t.Errorf("the error is %v, want ErrLost", err)
		}
		wantOutcome(t, stub, holdfasttest.Pending, "")
	}
	held, stub := holdfasttest.NewHeld(t, "a", 1)
	check(stub, held.Context(), held.Release)
	run, stub := holdfasttest.NewRun(t, "j", time.Now())
	check(stub, run.Context(), func() error { return run.Finish(nil) })
	item, stub := holdfasttest.NewItem(t, 1)
	check(stub, item.Context(), func() error { return item.Ack(item.Context()) })
}
