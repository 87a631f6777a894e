package holdfast

import (
	"fmt"
	"time"
)

const (
	// recoveredAfter is longer than the usual timeouts, after which a handler fails without having
	// done any work.
	recoveredAfter          = 90 * time.Second
	maxFailureProgressBytes = 256
)

// A failureSeries shows in a partition's progress that its handler keeps failing. The worker keeps
// the lock between calls, so the cluster would otherwise take ownership for progress.
type failureSeries struct {
	hold  *hold
	since instant // when the first call of the series failed, or never
}

// failed records the failure of a call that began at the given time.
func (s *failureSeries) failed(began instant, err error) {
	switch now := s.hold.c.clock.now(); {
	case now-began >= recoveredAfter:
		s.end()
	case s.since == never:
		s.since = now
	default:
		progress := fmt.Sprintf("failing for %d s: %s", (now-s.since)/time.Second, err.Error())
		s.hold.showsFailure.Store(true)
		go s.annotate(textWithin(progress, maxFailureProgressBytes), s.hold.showsFailure.Load)
	}
}

func (s *failureSeries) end() {
	if s.since = never; s.hold.showsFailure.Load() {
		go s.annotate("", func() bool { return s.hold.showsFailure.Swap(false) })
	}
}

// annotate sets the progress, and ignores any error. It checks isCurrent at the moment of sending,
// because the handler may have set its own progress in the meantime.
func (s *failureSeries) annotate(progress any, isCurrent func() bool) {
	h, c := s.hold, s.hold.c
	k := newCall("lock.annotate", fields{"key": h.ids[0].name, "progress": progress}, ordinary)
	timeout, err := c.admit(h.ctx.Context, k, h.lease.ttl)
	if err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if isCurrent() {
		c.start(k, timeout)
	} else {
		<-c.permits
	}
}
