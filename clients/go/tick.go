package holdfast

import (
	"time"

	"holdfast/clients/go/internal/sharedtime"
)

// This file implements "Ticks" in docs/internals/client-rules.md. All clients must compute the same
// tick, or each of them would run the job.

// earliestSlotTimeMs is the start of the year 2000. A smaller slot is a plain number and not a time.
const earliestSlotTimeMs = 946_684_800_000

// slotAt returns the identifier of the run that [Schedule.Claim] claims for the time at.
func (s *Schedule) slotAt(at time.Time) (int64, error) {
	everyMs, isPeriodic := s.definition["everyMs"].(int64)
	if !isPeriodic {
		// A time with a fraction usually comes from the host's own clock.
		isShared := s.definition[sharedtime.Key] == true
		if at.UnixMilli() >= earliestSlotTimeMs && at.Nanosecond() != 0 && !isShared {
			return 0, invalid("the time of a run must be its scheduled time in whole seconds, not " +
				"the current time, or every host would run the job; pass the same time on all hosts, " +
				"or use the option Every")
		}
		return at.UnixMilli(), nil
	}
	if every := fromMillis(everyMs); every < time.Second {
		return 0, invalid("the interval of Every must be at least 1s, not %v", every)
	}
	name, _ := s.definition["tz"].(string)
	zone, err := time.LoadLocation(name)
	if err != nil || zone == time.Local { // The local zone can differ from host to host.
		return 0, invalid("the time zone %q is unknown; use a name such as Europe/Berlin, and "+
			"import time/tzdata if this machine has no time zone database", name)
	}
	return tickAt(at.UnixMilli(), everyMs, zone), nil
}

// tickAt returns the start of the tick that contains atMs. Times are milliseconds since 1970.
func tickAt(atMs, everyMs int64, zone *time.Location) int64 {
	const dayMs = 24 * 60 * 60 * 1000
	offsetAt := func(ms int64) int64 {
		_, seconds := time.UnixMilli(ms).In(zone).Zone()
		return int64(seconds) * 1000
	}
	local := atMs + offsetAt(atMs)
	local -= (local%everyMs + everyMs) % everyMs
	// The two readings of the local time differ only if the clocks change within a day of it.
	before, after := local-offsetAt(local-dayMs), local-offsetAt(local+dayMs)
	occurs := func(ms int64) bool { return ms+offsetAt(ms) == local }
	if occurs(after) && (!occurs(before) || after-before >= everyMs && after <= atMs) {
		return after
	}
	return before
}
