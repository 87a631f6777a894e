package holdfastgocron

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-co-op/gocron/v2"
)

// maxEarly is how long before its scheduled time a tick may fire. gocron's timers follow the
// monotonic clock, so they fire early if the wall clock is set back while they wait.
const maxEarly = 100 * time.Millisecond

// dueTick returns the scheduled time for which gocron is calling the locker, or the zero time.
//
// gocron lists a tick among the job's next runs until a run starts or is skipped. The list can begin
// with older ticks that singleton mode has dropped, so the latest due tick is the current one.
func dueTick(job gocron.Job, now, previous time.Time) (time.Time, error) {
	for count := 4; ; count *= 4 {
		ticks, err := job.NextRuns(count)
		if err != nil {
			return time.Time{}, err
		}
		var due time.Time
		for _, tick := range ticks {
			switch {
			case tick.Equal(previous):
				due = time.Time{}
			case !tick.After(now):
				due = tick
			case due.IsZero() && tick.Sub(now) <= maxEarly:
				return tick, nil
			default:
				return due, nil
			}
		}
		if len(ticks) < count {
			return due, nil
		}
	}
}

// periodOf returns the interval of a job whose ticks depend on when its scheduler started, and 0 for
// a job whose ticks are the same on all hosts.
func periodOf(schedule gocron.JobSchedule) (time.Duration, error) {
	var interval uint
	var period time.Duration
	switch s := schedule.(type) {
	case gocron.CronJobSchedule:
		_, every, found := strings.Cut(s.Crontab, "@every ")
		if !found {
			return 0, nil
		}
		// gocron's cron parser rounds the interval down to whole seconds.
		period, err := time.ParseDuration(every)
		return max(period.Truncate(time.Second), time.Second), err
	case gocron.DurationJobSchedule:
		if period = s.Duration; period < time.Millisecond {
			return 0, errors.New("its interval is shorter than a millisecond")
		}
	case gocron.DailyJobSchedule:
		interval = s.Interval
	case gocron.WeeklyJobSchedule:
		interval = s.Interval
	case gocron.MonthlyJobSchedule:
		interval = s.Interval
	case gocron.OneTimeJobSchedule:
	default:
		return 0, fmt.Errorf("hosts do not agree on the ticks of a %T; use the Elector", schedule)
	}
	if interval > 1 {
		return 0, fmt.Errorf("each host counts the interval of %d from the day on which it started; "+
			"use a CronJob or a DurationJob", interval)
	}
	return period, nil
}

// slotOf returns the time that identifies a tick on all hosts. With a period, every host has exactly
// one tick between two consecutive multiples of the period, so the earlier multiple identifies it.
func slotOf(tick time.Time, period time.Duration) time.Time {
	if period == 0 {
		return tick
	}
	return tick.Add(-time.Duration(tick.UnixNano()) % period)
}
