//go:build go1.25

package holdfast

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// All forms of work have the default TTL and margin of a client.
const (
	workTTL    = 15 * time.Second
	workMargin = 3 * time.Second
	trustedFor = workTTL/100*99 - workMargin
	moment     = 10 * time.Millisecond
)

// forms contains each way in which a program can hold something. A form with a handle calls the
// function itself, and then ends the hold as a program would.
var forms = map[string]func(*work) error{
	"lock": func(w *work) error {
		h, err := w.c.Lock("a").Acquire(w.ctx)
		if err != nil {
			return err
		}
		w.function(h.Context(), h)
		return h.Release()
	},
	"leadership": func(w *work) error {
		l, err := w.c.Election("a").Campaign(w.ctx, "")
		if err != nil {
			return err
		}
		w.function(l.Context(), l)
		return l.Release()
	},
	"claimed item": func(w *work) error {
		items, err := NewQueue[int](w.c, "q").Claim(w.ctx, 1)
		if err != nil {
			return err
		}
		item := items[0]
		if err := w.function(item.Context(), item); err != nil {
			return item.Fail(context.Background(), err)
		}
		return item.Ack(context.Background())
	},
	"tick": func(w *work) error {
		run, err := w.c.Schedule("a", Every(time.Hour)).Claim(w.ctx, time.Now())
		if err != nil {
			return err
		}
		return run.Finish(w.function(run.Context(), run))
	},
	"lock function": func(w *work) error { return w.c.Lock("a").Run(w.ctx, functionOf[*Held](w)) },
	"leader": func(w *work) error {
		return w.c.Election("a").Lead(w.ctx, "", functionOf[*Leadership](w))
	},
	"partition": func(w *work) error {
		return w.c.Partitions("a", 1).Work(w.ctx, functionOf[*Partition](w), w.options...)
	},
	"item": func(w *work) error {
		options := append(w.options, WorkerTTL(workTTL))
		return NewQueue[int](w.c, "q").Work(w.ctx, functionOf[*Item[int]](w), options...)
	},
	"run": func(w *work) error {
		return w.c.Schedule("a", Every(time.Hour)).Work(w.ctx, functionOf[*Run](w), w.options...)
	},
}

const handles = "lock, leadership, claimed item, tick"

// claimOf is the operation with which each form asks for its grant.
var claimOf = map[string]string{
	"lock": "lock.acquire", "lock function": "lock.acquire", "partition": "lock.acquire",
	"leadership": "election.campaign", "leader": "election.campaign",
	"claimed item": "queue.claim", "item": "queue.claim", "run": "job.claim", "tick": "slot.claim",
}

type holding interface {
	Err() error
	Remaining() time.Duration
}

// A work is one form of work, whose function runs until the test lets it return.
type work struct {
	*grantingNode
	form    string
	options []WorkOption
	result  <-chan error
	calls   chan functionCall
	returns chan error
	functionCall
}

type functionCall struct {
	given context.Context
	held  holding
}

func functionOf[T holding](w *work) func(context.Context, T) error {
	return func(ctx context.Context, held T) error { return w.function(ctx, held) }
}

func (w *work) function(ctx context.Context, held holding) error {
	w.calls <- functionCall{ctx, held}
	select {
	case err := <-w.returns:
		return err
	case <-w.hang:
		return nil
	}
}

// An outcome is what happens once the function has returned.
type outcome struct {
	sent   string
	result error // what the form returns, or errContinues
}

var errContinues = errors.New("the call has not returned")

// outcomes has a row for each form. A key can list several forms, separated by commas.
type outcomes map[string]outcome

// notOffered is the outcome of a form to which a test does not apply.
var notOffered = outcome{sent: "not offered"}

// forEachForm starts each form in a subtest, and fails unless table lists exactly all forms.
func forEachForm(t *testing.T, s script, table outcomes, test func(*work, outcome)) {
	var listed []string
	for names, want := range table {
		for _, form := range strings.Split(names, ", ") {
			if listed = append(listed, form); want != notOffered {
				withWork(t, form, s, func(w *work) { test(w, want) })
			}
		}
	}
	if all := slices.Sorted(maps.Keys(forms)); !slices.Equal(slices.Sorted(slices.Values(listed)), all) {
		t.Errorf("the table lists %q, want %q", listed, all)
	}
}

func withWork(t *testing.T, form string, s script, test func(*work), options ...WorkOption) {
	t.Run(form, func(t *testing.T) {
		atGrantingNode(t, s, func(n *grantingNode) {
			w := startWork(n, form, options...)
			w.functionCall = receive(n.t, w.calls)
			w.sent()
			test(w)
		})
	})
}

// whileWaiting starts each form in a subtest, and does not respond to its claim.
func whileWaiting(t *testing.T, test func(w *work, claim *request)) {
	for form := range forms {
		t.Run(form, func(t *testing.T) {
			atGrantingNode(t, script{unanswered: claimOf[form]}, func(n *grantingNode) {
				w := startWork(n, form)
				claim := n.last(claimOf[form])
				n.change(func(s *script) { s.unanswered = "" })
				test(w, claim)
			})
		})
	}
}

func startWork(n *grantingNode, form string, options ...WorkOption) *work {
	w := &work{
		grantingNode: n, form: form, options: append(options, n.onError()),
		calls: make(chan functionCall, 10), returns: make(chan error, 1),
	}
	w.result = background(func() error { return forms[form](w) })
	return w
}

func (w *work) is(forms string) bool { return slices.Contains(strings.Split(forms, ", "), w.form) }

func (w *work) hasHandle() bool { return w.is(handles) }

func (w *work) finish(err error) {
	w.returns <- err
	pass(0)
}

func (w *work) wantSent(when, want string) {
	w.t.Helper()
	if got := w.sent(); got != want {
		w.t.Errorf("%s, the client sent %q, want %q", when, got, want)
	}
}

func (w *work) want(want outcome) {
	w.t.Helper()
	w.wantSent("after the function", want.sent)
	w.wantResult(want.result)
}

// wantInAnyOrder is like want, for a worker whose next claim does not wait for its last request.
func (w *work) wantInAnyOrder(want outcome) {
	w.t.Helper()
	sorted := func(sent string) []string { return slices.Sorted(strings.SplitSeq(sent, ", ")) }
	if got := w.sent(); !slices.Equal(sorted(got), sorted(want.sent)) {
		w.t.Errorf("after the function, the client sent %q, want %q", got, want.sent)
	}
	w.wantResult(want.result)
}

func (w *work) wantResult(want error) {
	w.t.Helper()
	pass(0)
	got := errContinues
	if len(w.result) > 0 {
		got = <-w.result
	}
	if !errors.Is(got, want) {
		w.t.Errorf("the result is %v, want %v", got, want)
	}
}

// wantHeld fails if the function has been told to stop.
func (w *work) wantHeld() {
	w.t.Helper()
	if w.given.Err() != nil || w.held.Err() != nil || w.held.Remaining() <= 0 {
		w.t.Fatalf("the work was told to stop: %v, %v", context.Cause(w.given), w.held.Err())
	}
}

// wantTold fails unless done is closed, so that a function that waits for it has woken up.
func (w *work) wantTold(done <-chan struct{}) {
	w.t.Helper()
	if !isClosed(done) {
		w.t.Fatal("the work has not been told to stop")
	}
}

func (w *work) wantLost(done <-chan struct{}, reason LossReason) {
	w.t.Helper()
	w.wantTold(done)
	wantLoss(w.t, context.Cause(w.given), reason)
	wantLoss(w.t, w.held.Err(), reason)
	wantEqual(w.t, "the remaining time", w.held.Remaining(), 0)
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
