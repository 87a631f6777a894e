package holdfast

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// recoveredAfter lets a handler recover that reports no progress. It exceeds the usual
	// timeouts, including Linux's 127 s for a connection.
	recoveredAfter = 160 * time.Second
	// A handler with more notes than this is probably counting its work from 0 in each call.
	rememberedNotes = 3
	// A note before progressAfter, such as "connecting", announces work that may still fail.
	progressAfter           = 2 * time.Second
	maxFailureProgressBytes = 256
)

// A failureSeries shows in a partition's progress that its handler keeps failing. The worker keeps
// the lock between calls, so the cluster would otherwise take ownership for progress.
type failureSeries struct {
	hold *hold

	mu        sync.Mutex
	callSince instant  // when the current call began, or never between calls
	hasWorked bool     // whether the current call has shown that the handler works
	since     instant  // when the first call of the series failed, or never
	notes     []string // the last notes that counted as progress
	deferred  any      // the note that replaces the failure when the series ends
}

func (s *failureSeries) callBegan() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callSince, s.hasWorked, s.deferred = s.hold.c.clock.now(), false, ""
}

func (s *failureSeries) callEnded(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callSince = never
	switch now := s.hold.c.clock.now(); {
	case err == nil || s.hasWorked:
		s.end()
	case s.since == never:
		s.since = now
	default:
		progress := fmt.Sprintf("failing for %d s: %s", (now-s.since)/time.Second, err.Error())
		s.hold.showsFailure.Store(true)
		go s.annotate(textWithin(progress, maxFailureProgressBytes), s.hold.showsFailure.Load)
	}
}

// recovered records that the current call has lasted for recoveredAfter.
func (s *failureSeries) recovered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasWorked = true
	s.end()
}

// defers records a note of the handler, and reports whether the note must not be sent yet, because
// it is not progress and would hide the failures.
func (s *failureSeries) defers(note any) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A note that recurs in every call, such as "cannot connect", is not progress.
	text := fmt.Sprint(note)
	isNew := text != "" && !slices.Contains(s.notes, text)
	if isNew && s.callSince != never && s.hold.c.clock.now()-s.callSince >= progressAfter {
		s.hasWorked, s.since = true, never
		s.notes = append(s.notes[max(0, len(s.notes)+1-rememberedNotes):], text)
	}
	if s.since != never && s.hold.showsFailure.Load() {
		s.deferred = note
		return true
	}
	s.hold.showsFailure.Store(false)
	return false
}

// end requires s.mu.
func (s *failureSeries) end() {
	if s.since = never; s.hold.showsFailure.Load() {
		go s.annotate(s.deferred, func() bool { return s.hold.showsFailure.Swap(false) })
	}
}

// annotate sets the progress, and ignores any error. It checks isCurrent at the moment of sending,
// because the handler may have set its own progress in the meantime.
func (s *failureSeries) annotate(progress any, isCurrent func() bool) {
	h, c := s.hold, s.hold.c
	k := newCall("lock.annotate", fields{"key": h.ids[0].name, "progress": progress}, ordinary)
	k.lease = h.lease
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
