package holdfast

import (
	"cmp"
	"slices"
	"time"
)

// A WorkOption configures [Queue.Work], [Schedule.Work] or [Partitions.Work]. Each of them
// rejects an option that does not apply to it.
type WorkOption func(*worker)

// named returns an option that does not apply to every kind of worker.
func named(name string, set func(*worker)) WorkOption {
	return func(w *worker) {
		w.given = append(w.given, name)
		set(w)
	}
}

// configure applies options. It fails for a named option that is not among the accepted names.
func (w *worker) configure(method string, options []WorkOption, accepted ...string) error {
	for _, option := range options {
		option(w)
	}
	for _, name := range w.given {
		if !slices.Contains(accepted, name) {
			return invalid("the option %s does not apply to %s; remove it", name, method)
		}
	}
	return nil
}

// Concurrency sets how many items a queue's worker processes at the same time. The default is 1.
// It does not apply to a schedule, whose [Overlap] setting decides that.
func Concurrency(n int) WorkOption {
	return named("Concurrency", func(w *worker) { w.concurrency = n })
}

// Drain sets how long handlers may continue after the context of Work is done. Their own contexts
// are cancelled after that time. The default is 30 seconds for a queue, and no limit for a
// schedule.
func Drain(d time.Duration) WorkOption {
	return named("Drain", func(w *worker) { w.drain = d })
}

// Grace sets how long the handler of a partition may continue during a hand-over before it is
// reported as stuck. The partition stays locked until the handler returns or the client is closed.
// The default is 30 seconds. For a queue or a schedule, use [Drain] instead.
func Grace(d time.Duration) WorkOption {
	return named("Grace", func(w *worker) { w.grace = d })
}

// WorkerTTL sets the time after which the work of a crashed worker passes to other workers. The
// default is 30 seconds for a queue, and otherwise [Options.TTL]. The margin is a fifth of d.
func WorkerTTL(d time.Duration) WorkOption {
	return func(w *worker) { w.ttl = cmp.Or(fromMillis(millis(d)), w.ttl) }
}

// UntilEmpty makes a queue's worker return once no item can be claimed and none is in progress.
// Delayed items, including those that wait for a retry, stay in the queue.
func UntilEmpty() WorkOption {
	return named("UntilEmpty", func(w *worker) { w.untilEmpty = true })
}

// MaxPause limits how long a queue's worker pauses its claims while it keeps failing and other
// workers succeed. The pause doubles from 250 milliseconds, and ends when a handler returns
// nil. The default is 10 seconds, or 0 with [UntilEmpty], and 0 turns the pause off.
func MaxPause(d time.Duration) WorkOption {
	return named("MaxPause", func(w *worker) { w.maxPause = d })
}

// ErrorDetails makes a queue's worker store the types and causes of an item's error, and the first
// frames of a panic.
func ErrorDetails() WorkOption {
	return named("ErrorDetails", func(w *worker) { w.errorDetails = true })
}

// OnError sets a function that receives a worker's errors, which are also logged: the failures of
// handlers, items that cannot be decoded, and results that could not be recorded. The error for a
// handler that does not stop matches [ErrStuck]. The function may be called concurrently, and should
// return promptly. If it panics, the panic is logged and the worker continues.
func OnError(f func(error)) WorkOption { return func(w *worker) { w.onError = f } }
