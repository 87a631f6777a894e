package holdfast

import (
	"math"
	"time"
)

const (
	firstFailureBackoff = 250 * time.Millisecond
	unsetPause          = time.Duration(math.MinInt64)
	defaultMaxPause     = 10 * time.Second
)

// A failureBackoff delays the claims of a worker while the node reports that it keeps failing and
// other workers succeed. See "Queue workers" in docs/internals/client-rules.md.
type failureBackoff struct {
	limit time.Duration // 0 turns the backoff off
	pause time.Duration
	until instant // the worker claims nothing before this time
}

// claimed takes the verdict in a claim's response, and reports whether it begins a series of pauses.
func (p *failureBackoff) claimed(isFailing bool, now instant) bool {
	previous := p.pause
	if p.pause = 0; isFailing {
		p.pause = min(max(2*previous, firstFailureBackoff), p.limit)
	}
	p.until = now + p.pause
	return previous == 0 && p.pause > 0
}

func (p *failureBackoff) succeeded() { p.until = 0 }
