package holdfasttest

import (
	"context"
	"testing"
	"time"

	holdfast "holdfast/clients/go"
)

// An Outcome says how the code under test has ended a lock, a leadership, a run or an item.
type Outcome string

// These are the results of [Stub.Outcome].
const (
	Pending  Outcome = "pending"  // The code has not ended it.
	Released Outcome = "released" // The code called Release.
	Done     Outcome = "done"     // The code called Item.Ack, or Run.Finish with nil.
	Failed   Outcome = "failed"   // The code called Item.Fail, or Run.Finish with an error.
	Dead     Outcome = "dead"     // The code called Item.Fail with a permanent error.
	Returned Outcome = "returned" // The code called Item.Return.
)

// A Stub stands in for the cluster of one lock, leadership, run or item. It runs in memory, and
// stops when the test has finished. It is safe for concurrent use.
//
// A stub stores no keys. It ignores the steps of Item.Ack, and a real cluster rejects a write that
// is [holdfast.HeldBy] a stub's holder.
type Stub struct {
	t      testing.TB
	node   *stubNode
	client *holdfast.Client
	holder context.Context
}

// NewHeld returns a held lock with the given name and fencing token.
func NewHeld(t testing.TB, name string, token int64) (*holdfast.Held, *Stub) {
	t.Helper()
	s := newStub(t, name, token)
	held, err := s.client.Lock(name).Acquire(context.Background())
	s.check(err)
	s.holder = held.Context()
	return held, s
}

// NewLeadership returns a term as the leader of the election with the given name.
func NewLeadership(t testing.TB, name string, token int64) (*holdfast.Leadership, *Stub) {
	t.Helper()
	s := newStub(t, name, token)
	leadership, err := s.client.Election(name).Campaign(context.Background(), "")
	s.check(err)
	s.holder = leadership.Context()
	return leadership, s
}

// NewRun returns the first attempt at a run of job, with the token 1. The test can change the run's
// exported fields, such as Attempt.
func NewRun(t testing.TB, job string, scheduledAt time.Time) (*holdfast.Run, *Stub) {
	t.Helper()
	s := newStub(t, job, 1)
	run, err := s.client.Schedule(job).Claim(context.Background(), time.Unix(0, 0))
	s.check(err)
	run.ScheduledAt, run.Attempt = scheduledAt, 1
	s.holder = run.Context()
	return run, s
}

// NewItem returns the first attempt at a claimed item, with the ID and token 1. The test can change
// the item's exported fields, such as Attempt and Group.
func NewItem[T any](t testing.TB, value T) (*holdfast.Item[T], *Stub) {
	t.Helper()
	s := newStub(t, "stub", 1)
	queue := holdfast.NewQueue[T](s.client, "stub").WithCodec(constant[T]{value})
	items, err := queue.Claim(context.Background(), 1)
	s.check(err)
	s.holder = items[0].Context()
	return items[0], s
}

// constant is a codec that passes a value to the item unchanged, even if it cannot be encoded.
type constant[T any] struct{ value T }

func (c constant[T]) Encode(T) ([]byte, error) { return nil, nil }
func (c constant[T]) Decode([]byte) (T, error) { return c.value, nil }

func newStub(t testing.TB, name string, token int64) *Stub {
	t.Helper()
	s := &Stub{t: t, node: newStubNode(name, token)}
	t.Cleanup(s.node.close)
	s.client = connect(t, holdfast.Options{
		Endpoints: []string{"http://stub.invalid"}, Dial: s.node.dial,
		Token: "stub",                      // This keeps the client from reading credentials from the environment.
		TTL:   time.Hour, Timeout: maxWait, // A slow test must not lose its lock.
	})
	return s
}

func (s *Stub) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("holdfasttest: %v", err)
	}
}

// Outcome reports how the code under test has ended the lock, leadership, run or item. After
// [Stub.Break], the outcome no longer changes.
func (s *Stub) Outcome() Outcome {
	s.node.mu.Lock()
	defer s.node.mu.Unlock()
	return s.node.outcome
}

// Delay returns the delay that the code passed to Item.Return, or to Item.Fail with
// [holdfast.RetryIn].
func (s *Stub) Delay() time.Duration {
	s.node.mu.Lock()
	defer s.node.mu.Unlock()
	return s.node.delay
}

// Note returns the latest text that the code under test has reported: the error of Item.Fail or
// Run.Finish, the progress of Annotate, or the value of Proclaim.
func (s *Stub) Note() string {
	s.node.mu.Lock()
	defer s.node.mu.Unlock()
	return s.node.note
}

// Break takes the lock, leadership, run or item from its holder, unless the holder has ended it.
// When Break returns, the holder's context is cancelled with a [*holdfast.LostError] whose reason
// is [holdfast.Broken].
func (s *Stub) Break() {
	s.node.breakHolder()
	<-s.holder.Done()
}

// RequestYield asks the holder of a lock, leadership or run to release it. The request arrives on
// the channel of [holdfast.Held.YieldRequests].
func (s *Stub) RequestYield(request holdfast.YieldRequest) { s.node.requestYield(request) }
