package holdfast

import (
	"math"
	"time"
)

const (
	// A failure that takes longer than immediateWithin limits the rate of attempts well enough.
	immediateWithin = time.Second
	// Fewer than suspectFailures failures in a row are more likely bad items than a bad worker.
	suspectFailures   = 5
	firstFailurePause = 250 * time.Millisecond
	unsetPause        = time.Duration(math.MinInt64)
	defaultMaxPause   = 10 * time.Second
)

// A failurePause holds back the claims of a worker whose items fail immediately, so that one old or
// broken host cannot use up the attempts of a backlog. See "Queue workers" in
// docs/internals/client-rules.md.
type failurePause struct {
	limit    time.Duration // 0 turns the pause off
	failures int           // the first attempts that have failed immediately since the last success
	until    instant       // while others are busy, the worker claims nothing before this time
}

// isSuspect reports whether the worker must claim one item at a time.
func (p *failurePause) isSuspect() bool { return p.limit > 0 && p.failures >= suspectFailures }

func (p *failurePause) failedImmediately(attempt int, now instant) {
	if attempt > 1 { // Retries are claimed first, so pauses after them would starve other groups.
		return
	}
	if p.failures++; p.isSuspect() {
		doublings := min(p.failures-suspectFailures, 30) // More would overflow.
		p.until = now + min(firstFailurePause<<doublings, p.limit)
	}
}

func (p *failurePause) succeeded() { p.failures, p.until = 0, 0 }
