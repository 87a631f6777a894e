// Conformance is the driver through which the scenarios in clients/conformance test the Go client.
// It reads commands and reports results as JSON lines; the README of that folder describes them.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	_ "time/tzdata"

	holdfast "holdfast/clients/go"
)

type fields = map[string]any

type command struct {
	Do, As, Client, Of                          string
	Endpoints, PreferredEndpoints               []string
	TokenFile, Op, Overlap, Group               string
	All, Force                                  bool
	Lock, Key, Prefix, Queue, Job, Cron         string
	Election, Tries                             string
	Sequence                                    string
	KeepMs                                      *int64
	Error                                       *string
	Value                                       any
	Items                                       []command
	Labels                                      map[string]string
	Hook                                        *hook
	FixedToken, User, Password                  string
	TLS, Settles, Unaware, Closes, Writes       bool
	FinishOnClose                               bool
	TZ, OnAbandon, Progress                     string
	EveryMs, AtMs, FromMs, ToMs, ForMs, GraceMs *int64
	From                                        int64
	Description, Reason, Logs                   string
	Private, DryRun, Quits, UntilEmpty          bool
	Params                                      fields
	Length, Concurrency                         int
	TTLMs, MarginMs, TimeoutMs, WaitMs, DrainMs *int64

	Service, ID string

	KeepLease, EmptyCondition, Locks bool
	Revision                         int64

	Set      string
	Count    int
	SettleMs *int64

	MaxPauseMs                       *int64
	Watches, Wraps, Lingers, Reports bool
	Waiting, ErrorDetails            bool
}

func duration(ms *int64) time.Duration {
	if ms == nil {
		return 0
	}
	return time.Duration(*ms) * time.Millisecond
}

func (c *command) text() string {
	if text, ok := c.Value.(string); ok {
		return text
	}
	return strings.Repeat("x", c.Length)
}

func (c *command) pushOptions() []holdfast.PushOption {
	options := []holdfast.PushOption{holdfast.Labels(c.Labels)}
	if c.Group != "" {
		options = append(options, holdfast.Group(c.Group))
	}
	return options
}

// watched returns the context that the command's function consults.
func (c *command) watched(ctx context.Context) context.Context {
	if c.Unaware {
		return context.Background()
	}
	return ctx
}

func (c *command) acquireOptions() (options []holdfast.AcquireOption) {
	if c.WaitMs != nil {
		options = append(options, holdfast.Wait(duration(c.WaitMs)))
	}
	if c.Labels != nil {
		options = append(options, holdfast.LockLabels(c.Labels))
	}
	return options
}

func (c *command) workOptions(t *task) []holdfast.WorkOption {
	options := []holdfast.WorkOption{holdfast.WorkerTTL(duration(c.TTLMs))}
	if c.DrainMs != nil {
		options = append(options, holdfast.Drain(duration(c.DrainMs)))
	}
	if c.GraceMs != nil {
		options = append(options, holdfast.Grace(duration(c.GraceMs)))
	}
	if c.MaxPauseMs != nil {
		options = append(options, holdfast.MaxPause(duration(c.MaxPauseMs)))
	}
	if c.ErrorDetails {
		options = append(options, holdfast.ErrorDetails())
	}
	if c.Reports {
		options = append(options, holdfast.OnError(func(err error) {
			if errors.Is(err, holdfast.ErrStuck) {
				t.tell(fields{"event": "stuck"})
			}
			panic("a faulty callback")
		}))
	}
	if c.UntilEmpty {
		options = append(options, holdfast.UntilEmpty())
	}
	if c.Concurrency > 0 {
		options = append(options, holdfast.Concurrency(c.Concurrency))
	}
	return options
}

func (c *command) schedule(hf *holdfast.Client) *holdfast.Schedule {
	options := []holdfast.ScheduleOption{holdfast.Cron(c.Cron, ""), holdfast.InZone(c.TZ)}
	if c.EveryMs != nil {
		options[0] = holdfast.Every(duration(c.EveryMs))
	}
	if c.Overlap != "" {
		options = append(options, holdfast.Overlap(holdfast.OverlapPolicy(c.Overlap)))
	}
	if c.OnAbandon == "close" {
		options = append(options, holdfast.AtMostOnce())
	}
	if c.Description != "" {
		options = append(options, holdfast.Description(c.Description))
	}
	if c.Private {
		options = append(options, holdfast.Private(true))
	}
	return hf.Schedule(c.Job, options...)
}

func timeOf(ms *int64) time.Time {
	if ms == nil {
		return time.Time{}
	}
	return time.UnixMilli(*ms)
}

// control runs the commands with which an operator controls a job.
func (c *command) control(ctx context.Context, job *holdfast.Schedule) (any, error) {
	switch c.Do {
	case "repeat":
		return job.Repeat(ctx, timeOf(c.AtMs))
	case "backfill":
		b, err := job.Backfill(ctx, holdfast.BackfillOptions{
			From: timeOf(c.FromMs), To: timeOf(c.ToMs), DryRun: c.DryRun,
		})
		return fields{"times": len(b.Times), "added": b.Added, "restored": b.Restored}, err
	case "stop":
		o := holdfast.StopOptions{At: timeOf(c.AtMs), Reason: c.Reason, Grace: duration(c.GraceMs)}
		if c.GraceMs != nil && o.Grace == 0 {
			o.Grace = -1
		}
		return job.Stop(ctx, o)
	}
	return job.Pause(ctx, holdfast.PauseOptions{For: duration(c.ForMs), Reason: c.Reason})
}

// A task is a command that has been started.
type task struct {
	name    string
	lingers bool
	cancel  context.CancelFunc
	done    chan struct{}
	result  any // set before done is closed

	registration *holdfast.Registration[any] // set before done is closed

	mu        sync.Mutex
	calls     []chan error        // ends each function in progress, oldest first
	partition *holdfast.Partition // of the latest call of own
}

var (
	output  sync.Mutex
	errWork = errors.New("the work has failed")
)

// ownResult tells the function of consume or work to record a result itself.
type ownResult struct {
	tries   string
	settles bool
}

func (ownResult) Error() string { return "the function records its own result" }

func (t *task) tell(what fields) {
	output.Lock()
	defer output.Unlock()
	what["of"] = t.name
	json.NewEncoder(os.Stdout).Encode(what)
}

// perform is the function that guard, lead, consume, work and own pass to the client.
func (t *task) perform(ctx context.Context, token int64, event fields) error {
	finish := make(chan error, 1)
	t.mu.Lock()
	t.calls = append(t.calls, finish)
	t.mu.Unlock()
	event["event"], event["token"] = "run", token
	t.tell(event)
	interrupted := func() {
		event := fields{"event": "interrupted", "token": token}
		event["handOver"] = errors.Is(context.Cause(ctx), holdfast.ErrHandOver)
		event["asLoss"] = errors.Is(context.Cause(ctx), holdfast.ErrLost)
		if stop := new(holdfast.StoppedError); errors.As(context.Cause(ctx), &stop) {
			event["by"], event["why"] = stop.By, stop.Why
		}
		t.tell(event)
	}
	select {
	case err := <-finish:
		if t.lingers {
			context.AfterFunc(ctx, interrupted)
		}
		return err
	case <-ctx.Done():
		interrupted()
		return <-finish
	}
}

func (t *task) watchUntilEnd(hf *holdfast.Client, token int64) error {
	t.tell(fields{"event": "run", "token": token})
	for _, err := range hf.KV.Watch(context.Background(), "w/") {
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *task) quitAt(stopped <-chan struct{}, token int64) error {
	t.tell(fields{"event": "run", "token": token})
	<-stopped
	return nil
}

type workError string

func (e workError) Error() string        { return string(e) }
func (e workError) Is(target error) bool { return target == errWork }

func (t *task) annotate(progress string) error {
	t.mu.Lock()
	p := t.partition
	t.mu.Unlock()
	return p.Annotate(p.Context(), progress)
}

func (t *task) finish(c *command) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.calls) == 0 {
		return
	}
	if c.Error != nil {
		t.calls[0] <- workError(*c.Error)
	} else if c.Settles || c.Tries != "" {
		t.calls[0] <- ownResult{c.Tries, c.Settles}
	}
	close(t.calls[0])
	t.calls = t.calls[1:]
}

// execute runs a command that uses the client. The task of is the command's "of".
func (t *task) execute(
	ctx context.Context, hf *holdfast.Client, c *command, of *task,
) (any, error) {
	switch c.Do {
	case "ready":
		return nil, hf.Ready(ctx)
	case "close":
		hf.Close()
	case "acquire":
		return hf.Lock(c.Lock).Acquire(ctx, c.acquireOptions()...)
	case "release":
		<-of.done
		err := of.result.(*holdfast.Held).Release()
		if errors.Is(err, holdfast.ErrLost) {
			return false, nil
		}
		return true, err
	case "put":
		var options []holdfast.PutOption
		if of != nil {
			<-of.done
			options = append(options, holdfast.HeldBy(of.result.(holdfast.Holder)))
		}
		if c.KeepLease {
			options = append(options, holdfast.KeepLease())
		}
		if c.EmptyCondition {
			options = append(options, holdfast.Condition{})
		}
		_, err := hf.KV.Put(ctx, c.Key, []byte(c.text()), options...)
		return nil, err
	case "get":
		record, err := hf.KV.GetAt(ctx, c.Key, c.Revision)
		return string(record.Value), err
	case "delete":
		var conditions []holdfast.Condition
		if of != nil {
			<-of.done
			conditions = append(conditions, holdfast.HeldBy(of.result.(holdfast.Holder)))
		}
		_, err := hf.KV.Delete(ctx, c.Key, conditions...)
		return nil, err
	case "clear":
		deletePrefix := hf.KV.DeletePrefix
		if c.Locks {
			deletePrefix = hf.KV.DeletePrefixAndLocks
		}
		_, err := deletePrefix(ctx, c.Prefix)
		return nil, err
	case "clearNamespace":
		return hf.ClearNamespace(ctx, holdfast.ClearOptions{Force: c.Force})
	case "once":
		run, err := c.schedule(hf).Claim(ctx, time.UnixMilli(*c.AtMs))
		if errors.Is(err, holdfast.ErrHeld) || errors.Is(err, holdfast.ErrFinished) {
			return nil, nil
		}
		return run, err
	case "repeat", "backfill", "stop", "pause":
		return c.control(ctx, hf.Schedule(c.Job))
	case "live", "members", "register", "update", "unregister":
		return nil, t.executeDiscovery(ctx, hf, c, of)
	case "call":
		return nil, hf.Call(ctx, c.Op, c.Params, nil)
	case "push":
		if of != nil {
			<-of.done
			c.Value = of.result.(*holdfast.Item[any]).Value
		}
		_, err := holdfast.NewQueue[any](hf, c.Queue).Push(ctx, c.Value, c.pushOptions()...)
		return nil, err
	case "batch":
		options := c.pushOptions()
		if of != nil {
			<-of.done
			options = append(options, holdfast.PushHeldBy(of.result.(holdfast.Holder)))
		}
		batch := make([]holdfast.BatchItem[any], len(c.Items))
		for i, item := range c.Items {
			batch[i].Value, batch[i].Options = item.Value, item.pushOptions()
		}
		_, err := holdfast.NewQueue[any](hf, c.Queue).PushBatch(ctx, batch, options...)
		return nil, err
	case "number":
		var options []holdfast.NumberOption
		if c.KeepMs != nil {
			options = append(options, holdfast.KeepKey(duration(c.KeepMs)))
		}
		return hf.Sequence(c.Sequence).NextForKey(ctx, c.Key, options...)
	case "requeue":
		return holdfast.NewQueue[any](hf, c.Queue).Requeue(ctx, holdfast.DeadItems())
	case "purge":
		items := holdfast.DeadItems()
		if c.All {
			items = holdfast.AllItems()
		} else if c.Waiting {
			items = holdfast.WaitingItems().IncludeDelayed()
		}
		return holdfast.NewQueue[any](hf, c.Queue).Purge(ctx, items.InGroup(c.Group), "")
	case "items":
		var ids []string
		for item, err := range holdfast.NewQueue[any](hf, c.Queue).Items(ctx, holdfast.ReadyItems().NewestFirst()) {
			if err != nil {
				return nil, err
			}
			ids = append(ids, fmt.Sprint(item.ID))
		}
		return strings.Join(ids, " "), nil
	case "claim":
		items, err := holdfast.NewQueue[any](hf, c.Queue).Claim(ctx, 1, c.acquireOptions()...)
		if len(items) == 0 {
			return nil, err
		}
		return items[0], nil
	case "extend":
		<-of.done
		return nil, of.result.(*holdfast.Item[any]).Extend(ctx)
	case "ack":
		<-of.done
		var steps []holdfast.Step
		if c.Queue != "" {
			steps = append(steps, holdfast.NewQueue[any](hf, c.Queue).PushStep(1))
		}
		return nil, of.result.(*holdfast.Item[any]).Ack(ctx, steps...)
	default:
		return nil, t.executeLasting(ctx, hf, c)
	}
	return nil, nil
}

// executeLasting runs the commands that report events.
func (t *task) executeLasting(ctx context.Context, hf *holdfast.Client, c *command) error {
	switch c.Do {
	case "watch":
		for change, err := range hf.KV.Watch(ctx, c.Prefix, holdfast.From(c.From)) {
			if err != nil {
				return err
			}
			t.tell(fields{"event": "change", "key": change.Key})
		}
	case "observe":
		for leader, err := range hf.Election(c.Election).Observe(ctx) {
			if err != nil {
				return err
			}
			event := fields{"event": "leader", "value": nil}
			if leader != nil {
				event["value"] = leader.Value
			}
			t.tell(event)
		}
	case "guard":
		return hf.Lock(c.Lock).Run(ctx, func(ctx context.Context, h *holdfast.Held) error {
			return t.perform(ctx, h.Token(), fields{})
		}, c.acquireOptions()...)
	case "lead":
		lead := func(ctx context.Context, l *holdfast.Leadership) error {
			if c.Writes {
				_, err := hf.KV.Put(ctx, "a", []byte("1"))
				if err != nil && c.Wraps {
					return fmt.Errorf("the write failed: %w", err)
				}
				return err
			}
			return t.perform(ctx, l.Token(), fields{})
		}
		return hf.Election(c.Election).Lead(ctx, c.text(), lead)
	case "consume":
		stopped := ctx.Done()
		handle := func(ctx context.Context, item *holdfast.Item[any]) error {
			if c.Closes {
				hf.Close()
				t.tell(fields{"event": "closed"})
				return nil
			}
			if c.Watches {
				return t.watchUntilEnd(hf, item.Token())
			}
			if c.Quits {
				return t.quitAt(stopped, item.Token())
			}
			event := fields{"attempt": item.Attempt, "value": item.Value}
			var own ownResult
			if err := t.perform(c.watched(ctx), item.Token(), event); !errors.As(err, &own) {
				return err
			}
			switch own.tries {
			case "push":
				item.Ack(ctx, holdfast.NewQueue[any](hf, "next").PushStep(1))
			case "fail":
				item.Fail(ctx, errors.New("tried"))
			}
			if !own.settles {
				return nil
			}
			return item.Ack(ctx)
		}
		return holdfast.NewQueue[any](hf, c.Queue).Work(ctx, handle, c.workOptions(t)...)
	case "own":
		var options []holdfast.PartitionsOption
		if c.SettleMs != nil {
			options = append(options, holdfast.Settle(duration(c.SettleMs)))
		}
		var calls atomic.Int64
		handle := func(ctx context.Context, p *holdfast.Partition) error {
			t.mu.Lock()
			t.partition = p
			t.mu.Unlock()
			return t.perform(ctx, p.Token(), fields{"index": p.Index, "call": calls.Add(1)})
		}
		return hf.Partitions(c.Set, c.Count, options...).Work(ctx, handle, c.workOptions(t)...)
	case "work":
		stopped := ctx.Done()
		handle := func(ctx context.Context, run *holdfast.Run) error {
			if c.Quits {
				return t.quitAt(stopped, run.Token())
			}
			event := fields{"attempt": run.Attempt, "slot": run.ScheduledAt.UnixMilli()}
			var own ownResult
			if err := t.perform(c.watched(ctx), run.Token(), event); !errors.As(err, &own) {
				return err
			}
			if own.tries == "fail" {
				run.Finish(errors.New("tried"))
				return nil
			}
			return run.Finish(nil)
		}
		return c.schedule(hf).Work(ctx, handle, c.workOptions(t)...)
	}
	return fmt.Errorf("unknown command %q", c.Do)
}

func (t *task) report(result any, err error) {
	t.result = result
	close(t.done)
	var failure *holdfast.Error
	switch {
	case errors.As(err, new(*holdfast.LostError)):
		t.tell(fields{"error": fields{"code": "NOT_HELD", "outcome": "not-applied"}})
	case errors.Is(err, holdfast.ErrStuck):
		t.tell(fields{"error": fields{"code": "STUCK"}})
	case errors.Is(err, errWork):
		t.tell(fields{"error": fields{"code": "WORK_FAILED"}})
	case errors.As(err, &failure):
		code, outcome := failure.Code, "not-applied"
		if errors.Is(err, context.Canceled) {
			code = "CANCELLED"
		}
		if errors.Is(err, holdfast.ErrOutcomeUnknown) {
			outcome = "unknown"
		}
		t.tell(fields{"error": fields{"code": code, "outcome": outcome, "message": err.Error()}})
	case err != nil:
		t.tell(fields{"error": fields{"code": "INTERNAL", "message": err.Error()}})
	default:
		t.reportSuccess(result)
	}
}

func (t *task) reportSuccess(result any) {
	if holder, ok := result.(interface{ Token() int64 }); ok {
		t.tell(fields{"ok": fields{"token": holder.Token()}})
	} else {
		t.tell(fields{"ok": fields{"value": result}})
	}
	if h, ok := result.(interface{ Context() context.Context }); ok {
		context.AfterFunc(h.Context(), func() {
			var loss *holdfast.LostError
			if errors.As(context.Cause(h.Context()), &loss) {
				t.tell(fields{"event": "lost", "reason": loss.Reason})
			}
		})
	}
}

// A startContext reports when the client first waits on it. By then the client has submitted its
// request, so the driver can start the next command without changing their order.
type startContext struct {
	context.Context
	started func()
}

func (c startContext) Done() <-chan struct{} {
	c.started()
	return c.Context.Done()
}

// start runs a command in the background, and returns once the command is in progress.
func (t *task) start(hf *holdfast.Client, c *command, of *task) {
	ctx, cancel := context.WithCancel(context.Background())
	if c.TimeoutMs != nil {
		ctx, cancel = context.WithTimeout(ctx, duration(c.TimeoutMs))
	}
	t.cancel = cancel
	starting, started := context.WithCancel(context.Background())
	if c.Do == "close" || c.Do == "release" || c.Do == "unregister" { // These calls take no context.
		time.AfterFunc(10*time.Millisecond, started)
	}
	go func() {
		defer started()
		t.report(t.execute(startContext{ctx, started}, hf, c, of))
	}()
	<-starting.Done()
}

// warnings reports each record that contains the text in the command's field logs.
type warnings struct{ c *command }

func (w warnings) Write(record []byte) (int, error) {
	if strings.Contains(string(record), w.c.Logs) {
		(&task{name: w.c.As + "log"}).tell(fields{"event": "logged"})
	}
	return len(record), nil
}

func connect(c *command) (*holdfast.Client, error) {
	var logger *slog.Logger
	if c.Logs != "" {
		logger = slog.New(slog.NewTextHandler(warnings{c}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	var config *tls.Config
	if c.TLS {
		config = new(tls.Config)
	}
	return holdfast.Connect(holdfast.Options{
		Token: c.FixedToken, TLS: config, Labels: c.Labels, Intercept: c.Hook.interceptor(c.As),
		User: c.User, Password: c.Password, FinishOnClose: c.FinishOnClose, Logger: logger,
		Endpoints: c.Endpoints, PreferredEndpoints: c.PreferredEndpoints,
		TokenFile: c.TokenFile, Timeout: duration(c.TimeoutMs),
		TTL: cmp.Or(duration(c.TTLMs), 6*time.Second), Margin: duration(c.MarginMs),
	})
}

func main() {
	clients, tasks := map[string]*holdfast.Client{}, map[string]*task{}
	for input := json.NewDecoder(os.Stdin); ; {
		c := new(command)
		if input.Decode(c) != nil {
			break
		}
		t := &task{name: c.As, lingers: c.Lingers, done: make(chan struct{})}
		tasks[c.As] = t
		switch c.Do {
		case "connect":
			hf, err := connect(c)
			clients[c.As] = hf
			t.report(nil, err)
		case "finish":
			tasks[c.Of].finish(c)
			t.report(nil, nil)
		case "annotate":
			owner := tasks[c.Of]
			go func() { t.report(nil, owner.annotate(c.Progress)) }()
		case "cancel", "drain":
			tasks[c.Of].cancel()
			t.report(nil, nil)
		default:
			t.start(clients[c.Client], c, tasks[c.Of])
		}
	}
	var closing sync.WaitGroup
	for _, hf := range clients {
		closing.Add(1)
		go func() {
			defer closing.Done()
			hf.Close()
		}()
	}
	closing.Wait()
}
