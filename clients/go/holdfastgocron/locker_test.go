package holdfastgocron

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"

	holdfast "holdfast/clients/go"
)

// An observedLocker tells the fleet about the calls of a locker.
type observedLocker struct {
	gocron.Locker
	f *fleet
}

type unlockFunc func() error

func (unlock unlockFunc) Unlock(context.Context) error { return unlock() }

func (o observedLocker) Lock(ctx context.Context, name string) (gocron.Lock, error) {
	lock, err := o.Locker.Lock(ctx, name)
	if err != nil {
		o.f.update(func() { o.f.failures = append(o.f.failures, err) })
		return nil, err
	}
	o.f.update(func() { o.f.working++ })
	return unlockFunc(func() error {
		defer o.f.update(func() { o.f.working-- })
		return lock.Unlock(ctx)
	}), nil
}

// startLocked starts h with a Locker. Its task records the run, and then calls work, if any.
func (f *fleet) startLocked(
	h *host, definition gocron.JobDefinition, work func(context.Context), options ...gocron.JobOption,
) *Locker {
	locker := NewLocker(h.hf, Options{Clock: h.clock})
	task := locker.Task(func(ctx context.Context, _ *holdfast.Held) error {
		if f.record(h)(); work != nil {
			f.update(func() { f.working-- })
			defer f.update(func() { f.working++ })
			work(ctx)
		}
		return nil
	})
	f.start(h, gocron.WithDistributedLocker(observedLocker{locker, f}), definition, task, options...)
	locker.Attach(h.Scheduler)
	return locker
}

func (f *fleet) awaitFailure(want error) {
	f.t.Helper()
	eventually(f.t, want.Error(), func() (found bool) {
		f.update(func() {
			found = slices.ContainsFunc(f.failures, func(err error) bool { return errors.Is(err, want) })
		})
		return found
	})
}

type plainLocker struct{ hf *holdfast.Client }

func (p plainLocker) Lock(ctx context.Context, name string) (gocron.Lock, error) {
	held, err := p.hf.Lock(name).TryAcquire(ctx)
	return unlockFunc(held.Release), err
}

func TestControlWithAPlainLockRunsEachTickOnEveryHost(t *testing.T) {
	f := newFleet(t)
	for _, h := range []*host{f.add("a", 2*step), f.add("b", 0), f.add("c", -2*step)} {
		locker := gocron.WithDistributedLocker(observedLocker{plainLocker{h.hf}, f})
		f.start(h, locker, everySecond, gocron.NewTask(f.record(h)))
	}
	f.advance(2 * time.Second)
	f.awaitRuns("a@1.0 b@1.0 c@1.0 a@2.0 b@2.0 c@2.0")
}

func TestEachTickRunsOnceWhileTheLeaderAndAHostStop(t *testing.T) {
	f := newFleet(t)
	for _, h := range []*host{f.add("a", 2*step), f.add("b", 0), f.add("c", -2*step)} {
		f.startLocked(h, everySecond, nil)
	}
	f.advance(time.Second)
	f.cluster.KillLeader(t)
	f.advance(time.Second)
	f.hosts[0].Shutdown()
	f.hosts = f.hosts[1:]
	f.advance(2 * time.Second)
	f.awaitRuns("a@1.0 a@2.0 b@3.0 b@4.0")
}

func TestClocksMayDifferBySeveralTicks(t *testing.T) {
	f := newFleet(t)
	f.startLocked(f.add("a", 0), everySecond, nil)
	f.advance(2 * time.Second)
	f.startLocked(f.add("b", -2*time.Second), everySecond, nil)
	f.advance(2 * time.Second)
	f.awaitRuns("a@1.0 a@2.0 a@3.0 a@4.0")
}

func TestIntervalJobsRunOncePerPeriodOnHostsThatStartedAtDifferentTimes(t *testing.T) {
	for definition, want := range map[gocron.JobDefinition]string{
		gocron.DurationJob(2 * time.Second): "a@2.7 a@4.7 b@7.4",
		gocron.CronJob("@every 2s", false):  "a@2.0 a@4.0 b@7.0",
	} {
		f := newFleet(t)
		f.startLocked(f.add("a", 2*step), definition, nil)
		f.advance(9 * step)
		f.startLocked(f.add("b", 0), definition, nil)
		f.advance(4 * time.Second)
		f.hosts = f.hosts[1:]
		f.advance(2 * time.Second)
		f.awaitRuns(want)
	}
}

func TestAPeriodMayBeAFractionOfASecond(t *testing.T) {
	f := newFleet(t)
	for _, h := range []*host{f.add("a", 0), f.add("b", 0)} {
		f.startLocked(h, gocron.DurationJob(3*step), nil)
	}
	f.advance(time.Second)
	f.awaitRuns("a@0.8 a@1.1 a@1.4")
}

func TestRunsDoNotOverlapAndALostLockCancelsTheTask(t *testing.T) {
	f := newFleet(t)
	causes := make(chan error, 1)
	f.startLocked(f.add("a", 2*step), everySecond, func(ctx context.Context) {
		<-ctx.Done()
		causes <- context.Cause(ctx)
	})
	f.startLocked(f.add("b", 0), everySecond, nil)
	f.advance(time.Second)
	f.hosts = f.hosts[1:]
	f.advance(time.Second)
	f.awaitFailure(ErrOverlap)

	f.cluster.BreakLock(t, f.name+":running")
	if cause := <-causes; !errors.Is(cause, holdfast.ErrLost) {
		t.Errorf("the task was cancelled with %v", cause)
	}
	f.advance(time.Second)
	f.awaitRuns("a@1.0 b@3.0")
}

func TestOnlyTheLockersRunNowStartsAManualRun(t *testing.T) {
	f := newFleet(t)
	h := f.add("a", 0)
	locker := f.startLocked(h, everySecond, nil)
	must(0, h.job.RunNow())
	f.awaitFailure(ErrNoTick)
	must(0, locker.RunNow(h.job))
	f.awaitRuns("a@0.5")
	f.advance(time.Second)
	f.awaitRuns("a@0.5 a@1.0")
}

func TestAHostWithoutTheClusterLeavesTheTickToOthers(t *testing.T) {
	f := newFleet(t)
	notACluster := httptest.NewServer(http.NotFoundHandler())
	defer notACluster.Close()
	a := f.add("a", 2*step)
	a.hf = must(holdfast.Connect(holdfast.Options{Endpoints: []string{notACluster.URL}, Timeout: step}))
	defer a.hf.Close()
	f.startLocked(a, everySecond, nil)
	f.startLocked(f.add("b", 0), everySecond, nil)
	f.advance(2 * time.Second)
	f.awaitRuns("b@1.0 b@2.0")
}

func TestJobsThatCannotBeSharedAreExplained(t *testing.T) {
	scheduler := must(gocron.NewScheduler())
	defer scheduler.Shutdown()
	add := func(name string, definition gocron.JobDefinition) {
		must(scheduler.NewJob(definition, gocron.NewTask(func() {}), gocron.WithName(name)))
	}
	add("twin", everySecond)
	add("twin", everySecond)
	add("random", gocron.DurationRandomJob(time.Second, time.Minute))
	add("alternate", gocron.DailyJob(2, gocron.NewAtTimes(gocron.NewAtTime(3, 0, 0))))
	locker := NewLocker(nil, Options{})
	expect := func(name, want string) {
		_, err := locker.Lock(context.Background(), name)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want one that contains %q", name, err, want)
		}
	}
	expect("twin", "Locker.Attach")
	locker.Attach(scheduler)
	expect("twin", "gocron.WithName")
	expect("random", "use the Elector")
	expect("alternate", "the interval of 2")
}

type listedJob struct {
	gocron.Job
	ticks []time.Time
}

func (j listedJob) NextRuns(n int) ([]time.Time, error) { return j.ticks[:min(n, len(j.ticks))], nil }

func TestDueTick(t *testing.T) {
	at := func(ms int) time.Time { return epoch.Add(time.Duration(ms) * time.Millisecond) }
	var job listedJob
	for second := 1; second <= 9; second++ {
		job.ticks = append(job.ticks, at(1000*second))
	}
	var none time.Time
	for name, c := range map[string]struct{ now, previous, want time.Time }{
		"late":                       {at(1950), none, at(1000)},
		"after dropped ticks":        {at(7001), none, at(7000)},
		"last tick":                  {at(9001), none, at(9000)},
		"early":                      {at(990), none, at(1000)},
		"early twice in a row":       {at(1990), at(1000), at(2000)},
		"before the first tick":      {at(500), none, none},
		"after the tick was handled": {at(2500), at(2000), none},
	} {
		if got := must(dueTick(job, c.now, c.previous)); !got.Equal(c.want) {
			t.Errorf("%s: the tick is %v, want %v", name, got, c.want)
		}
	}
}
