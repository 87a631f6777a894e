package holdfast

import (
	"slices"
	"time"
)

// This file handles the deadlines at which the cluster ends a hold although its lease is renewed: a
// time limit, a break, or the end of the grace period after a revoked permission. The holder is
// told to stop a margin before such a deadline, without any further message from the cluster.
//
// The cluster states each deadline as a minimum duration after a moment that this client has read
// from its own clock. A response that arrives late therefore cannot postpone a deadline.

// A wireDeadline is the deadline in a response that grants or extends a hold, or one of the
// deadlines in the response to a keep-alive.
type wireDeadline struct {
	ending
	InMs int64

	// A keep-alive names a grant by its key, and an item by its token.
	wireKey
	Token int64

	AfterRequestMs, AfterStampMs int64
	Stamp                        *int64
}

// A holdDeadline is immutable, because holders read it without the client's lock.
type holdDeadline struct {
	ending
	endsAt instant // the earliest time at which the cluster ends the hold
	margin time.Duration
}

func (d *holdDeadline) stopAt() instant { return d.endsAt - d.margin }

func (d *holdDeadline) loss() LostError {
	if d.Reason == "overdue" {
		return LostError{Reason: Expired, explanation: "its time limit is about to be reached"}
	}
	return LostError{
		Reason: Broken, By: d.By, Why: d.Why, explanation: "it is about to be broken" + d.blame(),
	}
}

// after allows for clocks that differ in rate.
func after(t instant, ms int64) instant { return t + fromMillis(ms)/100*99 }

func (l *lease) deadlineAt(endsAt instant, w *wireDeadline) *holdDeadline {
	margin := l.session.margin
	if w.Reason == "overdue" {
		margin = min(margin, fromMillis(w.InMs)/5) // A short limit must stay usable.
	}
	return &holdDeadline{ending: w.ending, endsAt: endsAt, margin: margin}
}

// granted applies the deadline w, which may be nil, of a response that has granted or extended h.
// The request was first sent after sentAt. The new time limit replaces the old limit, even if it is
// earlier.
func (h *hold) granted(w *wireDeadline, sentAt instant) {
	l := h.lease
	if w == nil && len(h.deadlines) == 0 && len(l.earlyDeadlines) == 0 {
		return
	}
	if w == nil {
		h.setDeadline("overdue", nil)
	} else {
		endsAt := after(sentAt, w.AfterRequestMs)
		if w.Stamp != nil && fromMillis(*w.Stamp) <= h.c.clock.now() {
			endsAt = max(endsAt, after(fromMillis(*w.Stamp), w.AfterStampMs))
		}
		h.setDeadline(w.Reason, l.deadlineAt(endsAt, w))
	}
	for _, id := range h.ids {
		if d := l.earlyDeadlines[id]; d != nil {
			h.noteDeadline(d)
		}
	}
}

// noteDeadlines applies the deadlines of the newest keep-alive, which was first sent at sentAt. It
// must be called before the lease is extended.
func (l *lease) noteDeadlines(stated []wireDeadline, sentAt instant) {
	if l.waits == 0 {
		l.earlyDeadlines = nil
	}
	if len(stated) == 0 && len(l.timed) == 0 {
		return
	}
	items := map[int64]*hold{}
	for id, h := range l.holds {
		if h.kind == itemHold {
			items[id.token] = h
		}
	}
	denied := map[*hold]bool{}
	for _, w := range stated {
		d, id := l.deadlineAt(after(sentAt, w.InMs), &w), holdID{name: w.key()}
		h := l.holds[id]
		if id.name == "" {
			h = items[w.Token]
		}
		if h != nil {
			h.noteDeadline(d)
			denied[h] = denied[h] || w.Reason == "denied"
		} else if id.name != "" && l.waits > 0 && w.Reason != "overdue" {
			// The response with this grant may still be on its way.
			if l.earlyDeadlines == nil {
				l.earlyDeadlines = map[holdID]*holdDeadline{}
			}
			l.earlyDeadlines[id] = d
		}
	}
	// A permission can be given back, so that deadline applies only for as long as it is reported.
	for h := range l.timed {
		if !denied[h] && h.deadlineFor("denied") >= 0 {
			h.setDeadline("denied", nil)
		}
	}
}

// missedDeadline returns the deadline for which the holder has had to stop, or nil. It does not
// need the client's lock.
func (h *hold) missedDeadline() *holdDeadline {
	if d := h.deadline.Load(); d != nil && h.c.clock.now() >= d.stopAt() {
		return d
	}
	return nil
}

// overdueAt returns when the time limit of h passes, even if h was lost earlier. It returns never
// if h has no limit, or if the holder gave h up in time.
func (h *hold) overdueAt() instant {
	switch i := h.deadlineFor("overdue"); {
	case h.isOverdue:
		return 0
	case i < 0 || h.ended.Load() && h.loss.Load() == nil:
		return never
	default:
		return h.deadlines[i].endsAt
	}
}

// deadlineFor returns the index of the deadline with this reason, or -1.
func (h *hold) deadlineFor(reason string) int {
	return slices.IndexFunc(h.deadlines, func(d *holdDeadline) bool { return d.Reason == reason })
}

// noteDeadline adds d to what is known. Two statements about one deadline are both lower bounds, so
// the later time applies.
func (h *hold) noteDeadline(d *holdDeadline) {
	if i := h.deadlineFor(d.Reason); i >= 0 {
		known := h.deadlines[i]
		d = &holdDeadline{d.ending, max(known.endsAt, d.endsAt), known.margin}
	}
	h.setDeadline(d.Reason, d)
}

// setDeadline replaces the deadline with this reason, or removes it if d is nil.
func (h *hold) setDeadline(reason string, d *holdDeadline) {
	// A late response must not hide a missed deadline, which a holder may already have seen.
	if h.ended.Load() || h.missedDeadline() != nil {
		return
	}
	l := h.lease
	if i := h.deadlineFor(reason); i >= 0 {
		h.deadlines = slices.Delete(h.deadlines, i, i+1)
	}
	if d != nil {
		h.deadlines = append(h.deadlines, d)
	}
	var first *holdDeadline
	for _, d := range h.deadlines {
		if first == nil || d.stopAt() < first.stopAt() {
			first = d
		}
	}
	if h.deadline.Store(first); first == nil {
		delete(l.timed, h)
		return
	}
	if l.timed == nil {
		l.timed = map[*hold]bool{}
	}
	l.timed[h] = true
	h.c.wakeBy(first.stopAt())
}

// checkHolds tells the holders whose deadline has come.
func (c *Client) checkHolds(l *lease, now instant) {
	for h, isPending := range l.timed {
		d := h.deadline.Load()
		switch releaseAt := d.endsAt + l.ttl; {
		case now < d.stopAt():
			c.wakeBy(d.stopAt())
		case isPending:
			l.timed[h] = false
			h.lose(d.loss())
			c.wakeBy(releaseAt)
		case now < releaseAt:
			c.wakeBy(releaseAt)
		case d.Reason == "denied":
			delete(l.timed, h)
			h.giveBack() // The cluster keeps the hold if its user has got the permission back.
		default:
			delete(l.timed, h)
		}
	}
}
