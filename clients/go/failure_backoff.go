package holdfast

import (
	"math"
	"time"
)

const (
	// A failure that takes longer than immediateWithin limits the rate of attempts well enough.
	immediateWithin = time.Second
	// Fewer than suspectFailures failures in a row are more likely bad items than a bad worker.
	suspectFailures     = 5
	firstFailureBackoff = 250 * time.Millisecond
	unsetPause          = time.Duration(math.MinInt64)
	defaultMaxPause     = 10 * time.Second
)

// A failureBackoff holds back the claims of a worker whose items fail immediately, so that one old
// or broken host cannot use up the attempts of a backlog. See "Queue workers" in
// docs/internals/client-rules.md.
type failureBackoff struct {
	limit    time.Duration // 0 turns the backoff off
	failures int           // the first attempts that have failed immediately since the last success
	until    instant       // while others are busy, the worker claims nothing before this time
}

// isSuspect reports whether the worker must claim one item at a time.
func (p *failureBackoff) isSuspect() bool { return p.limit > 0 && p.failures >= suspectFailures }

func (p *failureBackoff) failedImmediately(attempt int, now instant) {
	if attempt > 1 { // Retries are claimed first, so backoffs after them would starve other groups.
		return
	}
	if p.failures++; p.isSuspect() {
		doublings := min(p.failures-suspectFailures, 30) // More would overflow.
		p.until = now + min(firstFailureBackoff<<doublings, p.limit)
	}
}

func (p *failureBackoff) succeeded() { p.failures, p.until = 0, 0 }
