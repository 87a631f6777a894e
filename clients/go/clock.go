package holdfast

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// An instant is a reading of a client's clock.
type instant = time.Duration

// never is an instant that is not reached, and a duration without a limit. Adding another instant
// or duration to it does not overflow.
const never = time.Duration(math.MaxInt64 / 4)

// maxDrift is how far the wall clock may move against the monotonic clock before the client checks
// whether the machine was suspended.
const maxDrift = 2 * time.Millisecond

// A clock is a monotonic clock that keeps running while the machine is suspended.
//
// Go's monotonic clock stops during a suspension, but leases continue to expire. The wall clock
// does advance, so a change in the difference between the two clocks signals a possible suspension.
// Only then does the clock pay for a system call to measure it.
type clock struct {
	start time.Time
	// suspended returns the total time for which the machine has been suspended. It is nil on
	// systems that do not report this time.
	suspended func() time.Duration

	mu    sync.Mutex   // serializes adjust
	drift atomic.Int64 // wall time minus monotonic time at the last adjustment
	slept atomic.Int64 // the time that is added to the monotonic clock; it never decreases
}

func newClock() *clock {
	return &clock{start: time.Now(), suspended: suspensionTimer()}
}

func (c *clock) now() instant {
	t := time.Now()
	elapsed := t.Sub(c.start)
	drift := time.Duration(t.UnixNano()-c.start.UnixNano()) - elapsed
	if (drift - time.Duration(c.drift.Load())).Abs() > maxDrift {
		c.adjust(drift)
	}
	return elapsed + time.Duration(c.slept.Load())
}

func (c *clock) adjust(drift time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspended != nil {
		c.slept.Store(max(c.slept.Load(), int64(c.suspended())))
	} else {
		// A wall clock that was set forward looks like a suspension, which errs on the safe side.
		c.slept.Add(max(int64(drift)-c.drift.Load(), 0))
	}
	c.drift.Store(int64(drift))
}

// backoff returns the delay after the given number of earlier failures. The delay starts at first
// and doubles up to limit. It is randomized so that the clients of a fleet do not act in step.
func backoff(failures int, first, limit time.Duration) time.Duration {
	longest := min(first<<min(failures, 10), limit)
	return longest/2 + rand.N(longest/2)
}

// sleep waits for d, and reports whether ctx is still live afterwards.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// millis converts d to the protocol's unit. It rounds up, because 0 often has a special meaning.
func millis(d time.Duration) int64 {
	ms := d.Milliseconds()
	if d%time.Millisecond > 0 {
		ms++
	}
	return ms
}

func fromMillis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
