package holdfast

import (
	"context"
	"time"
)

// This file contains the calls with which an operator controls a job. They need only its name.

// PauseOptions configure [Schedule.Pause].
type PauseOptions struct {
	// For resumes the job automatically after this time. By default, the pause has no end.
	For    time.Duration
	Reason string
}

// Pause pauses the job on all hosts. Runs in progress continue. If the job is already paused, Pause
// replaces the end of the pause, and returns false if that changes nothing.
func (s *Schedule) Pause(ctx context.Context, o PauseOptions) (changed bool, err error) {
	params := fields{"by": s.c.settings.Owner, "why": optionalText(o.Reason)}
	if o.For != 0 {
		params["forMs"] = millis(o.For)
	}
	var result struct{ Changed bool }
	err = s.call(ctx, "job.pause", params, &result)
	return result.Changed, err
}

// Resume resumes the job, without making up for paused runs. It returns false if the job was not
// paused.
func (s *Schedule) Resume(ctx context.Context) (changed bool, err error) {
	var result struct{ Changed bool }
	err = s.call(ctx, "job.resume", fields{}, &result)
	return result.Changed, err
}

// A RunState is the state of a scheduled time or of an attempt, such as "done", "failed" or
// "missed". docs/reference/job-rules.md lists the states.
type RunState string

// A ScheduledTime identifies a run, and gives its state.
type ScheduledTime struct {
	At    time.Time
	State RunState
}

type wireTime struct {
	Slot  int64
	State RunState
}

func (w wireTime) time() ScheduledTime { return ScheduledTime{time.UnixMilli(w.Slot), w.State} }

// RunNow makes a run due now, even if the job is paused. It does not wait for the run. The state is
// "skipped" if the run would overlap a run in progress.
func (s *Schedule) RunNow(ctx context.Context) (ScheduledTime, error) {
	var result wireTime
	if err := s.call(ctx, "job.run", fields{}, &result); err != nil {
		return ScheduledTime{}, err
	}
	return result.time(), nil
}

// Repeated is the result of [Schedule.Repeat] and [Schedule.RepeatAll].
type Repeated struct {
	Added   int // the number of times that the call has requested
	Pending int // the number of all requested times that wait
}

// Repeat runs a past scheduled time again, with its original [Run.ScheduledAt]. It does not wait
// for the run. Requested times run one at a time, oldest first, even during a pause. Repeat fails
// with [ErrFinished] if the time is done or too old, and with [ErrHeld] if its run is in progress.
func (s *Schedule) Repeat(ctx context.Context, at time.Time) (Repeated, error) {
	return s.request(ctx, fields{"slot": at.UnixMilli()})
}

// RepeatAll is like [Schedule.Repeat], but leaves out the times that are done or in progress.
func (s *Schedule) RepeatAll(ctx context.Context, times []time.Time) (Repeated, error) {
	slots := make([]int64, len(times))
	for i, at := range times {
		slots[i] = at.UnixMilli()
	}
	return s.request(ctx, fields{"slots": slots})
}

func (s *Schedule) request(ctx context.Context, params fields) (result Repeated, err error) {
	params["by"] = s.c.settings.Owner
	err = s.call(ctx, "job.request", params, &result)
	return result, err
}

// BackfillOptions configure [Schedule.Backfill].
type BackfillOptions struct {
	// From and To both belong to the range. From is required, and To defaults to now.
	From, To time.Time
	// DryRun lists the times without requesting them.
	DryRun bool
}

// A Backfill is the result of [Schedule.Backfill].
type Backfill struct {
	Times []ScheduledTime // oldest first
	Added int             // the number of times that the call has requested

	More          bool // Times were left out because too many would wait.
	Restored      bool // Times were left out because they may have run before a restore.
	OlderSchedule bool // Times were left out because they belong to an earlier schedule.
}

// Backfill repeats every failed, abandoned, missed or skipped time in a range. It does not wait for
// the runs.
func (s *Schedule) Backfill(ctx context.Context, o BackfillOptions) (Backfill, error) {
	if o.From.IsZero() {
		return Backfill{}, invalid("From must be set")
	}
	var preview struct {
		Backfill
		Times []wireTime
	}
	params := fields{"fromMs": o.From.UnixMilli(), "toMs": optionalTime(o.To)}
	if err := s.call(ctx, "job.preview", params, &preview); err != nil {
		return Backfill{}, err
	}
	result := preview.Backfill
	var times []time.Time
	for _, w := range preview.Times {
		result.Times, times = append(result.Times, w.time()), append(times, time.UnixMilli(w.Slot))
	}
	if o.DryRun || len(times) == 0 {
		return result, nil
	}
	repeated, err := s.RepeatAll(ctx, times)
	result.Added = repeated.Added
	return result, err
}

// StopOptions configure [Schedule.Stop].
type StopOptions struct {
	// At stops only the run for this scheduled time, or cancels the request for that time.
	At time.Time
	// Reason is recorded in the run's note.
	Reason string
	// Grace is how long the worker has until its claim is broken. The default is the TTL of the
	// worker's lease. A negative value breaks the claim immediately.
	Grace time.Duration
}

// Stopped is the result of [Schedule.Stop].
type Stopped struct {
	Stopping  []time.Time   // the runs whose workers were told to stop
	Stopped   []time.Time   // the runs that were waiting, and are now closed
	Cancelled int           // the number of cancelled requests
	Grace     time.Duration // the longest time until a claim is broken
}

// Stop stops the runs in progress, and those that wait for a retry or takeover. It does not wait
// for the workers. A stopped run has failed unless it is done first, and is not retried or taken
// over.
func (s *Schedule) Stop(ctx context.Context, o StopOptions) (Stopped, error) {
	params := fields{"slot": optionalTime(o.At), "by": s.c.settings.Owner, "why": optionalText(o.Reason)}
	if o.Grace != 0 {
		params["graceMs"] = millis(max(o.Grace, 0))
	}
	var result struct {
		Stopping, Stopped []int64
		Cancelled         int
		GraceMs           int64
	}
	err := s.call(ctx, "job.stop", params, &result)
	return Stopped{
		timesOf(result.Stopping), timesOf(result.Stopped),
		result.Cancelled, fromMillis(result.GraceMs),
	}, err
}

// CancelRequests cancels the requested times that have not started, and returns their number.
func (s *Schedule) CancelRequests(ctx context.Context) (int, error) {
	var result struct{ Cancelled int }
	err := s.call(ctx, "job.stop", fields{"requested": true, "by": s.c.settings.Owner}, &result)
	return result.Cancelled, err
}

// LogsOptions select the run for [Schedule.Logs]. The default is the run whose attempt ended last.
type LogsOptions struct {
	// At selects the run for this scheduled time.
	At time.Time
	// Failed selects the run with the latest failed or abandoned attempt.
	Failed bool
}

// Logs contains a run with the output of its attempts.
type Logs struct {
	Description, Source string
	Private             bool
	Run                 *RunLog // nil if there is no such run
}

// A RunLog is the record of one scheduled time.
type RunLog struct {
	ScheduledTime
	Note     string
	Attempts []AttemptLog // the last 20 attempts, oldest first
}

// An AttemptLog describes one attempt at a run.
type AttemptLog struct {
	State       RunState
	Token       int64
	Owner, Note string
	Duration    time.Duration
	EndedAt     time.Time // zero if the attempt is in progress

	// Output is the end of a command's output, or the error of a function. It is arbitrary text
	// from a worker. Truncated reports whether its beginning was cut off.
	Command, Output string
	Truncated       bool
	// Missing says why there is no output: "running", "private", "dropped" or "notStored".
	Missing string
}

// Logs returns a run with the output of its attempts.
func (s *Schedule) Logs(ctx context.Context, o LogsOptions) (Logs, error) {
	var result struct {
		Logs
		Run *struct {
			wireTime
			Note     string
			Attempts []struct {
				AttemptLog
				HeldMs, EndedAtMs int64
			}
		}
	}
	params := fields{"slot": optionalTime(o.At)}
	if o.Failed {
		params["failed"] = true
	}
	if err := s.call(ctx, "job.output", params, &result); err != nil || result.Run == nil {
		return result.Logs, err
	}
	run := &RunLog{ScheduledTime: result.Run.time(), Note: result.Run.Note}
	for _, w := range result.Run.Attempts {
		if w.Duration = fromMillis(w.HeldMs); w.EndedAtMs != 0 {
			w.EndedAt = time.UnixMilli(w.EndedAtMs)
		}
		run.Attempts = append(run.Attempts, w.AttemptLog)
	}
	result.Logs.Run = run
	return result.Logs, nil
}

func (s *Schedule) call(ctx context.Context, op string, params fields, result any) error {
	params["job"] = s.job
	return s.c.Call(ctx, op, params, result)
}

// optionalTime returns nil, which omits the parameter, for the zero time.
func optionalTime(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UnixMilli()
}

func optionalText(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func timesOf(slots []int64) (times []time.Time) {
	for _, slot := range slots {
		times = append(times, time.UnixMilli(slot))
	}
	return times
}
