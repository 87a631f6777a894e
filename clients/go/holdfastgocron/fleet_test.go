package holdfastgocron

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
	"github.com/jonboulle/clockwork"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/holdfasttest"
)

var (
	started       *holdfasttest.Cluster
	sharedCluster = sync.OnceValues(func() (_ *holdfasttest.Cluster, err error) {
		started, err = holdfasttest.New()
		return started, err
	})
)

func TestMain(m *testing.M) {
	code := m.Run()
	if started != nil {
		started.Close()
	}
	os.Exit(code)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

const step = 100 * time.Millisecond

var (
	background  = context.Background()
	epoch       = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	everySecond = gocron.CronJob("* * * * * *", true)
)

// A fleet consists of real schedulers on a real cluster. Only their clocks are simulated, so that
// the results do not depend on the machine's load.
type fleet struct {
	t       *testing.T
	name    string
	cluster *holdfasttest.Cluster
	now     time.Time // the true time
	hosts   []*host

	mu       sync.Mutex
	runs     []string // the host and the seconds on its clock since the epoch, such as "a@1.0"
	failures []error  // the errors of Lock
	working  int      // the number of locks that are held, except by tasks that block
}

type host struct {
	gocron.Scheduler
	name   string
	clock  *clockwork.FakeClock
	hf     *holdfast.Client
	job    gocron.Job
	asking bool // the scheduler is waiting for the elector; guarded by the fleet's mutex
}

// newFleet returns a fleet whose time is half a second after the epoch.
func newFleet(t *testing.T) *fleet {
	cluster, err := sharedCluster()
	if errors.Is(err, holdfasttest.ErrNoCommand) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	return &fleet{t: t, name: uuid.NewString(), cluster: cluster, now: epoch.Add(5 * step)}
}

// add adds a host whose clock is ahead of the true time by skew.
func (f *fleet) add(name string, skew time.Duration) *host {
	options := holdfast.Options{Owner: name, TTL: 5 * time.Minute, Timeout: time.Minute}
	h := &host{
		name: name, clock: clockwork.NewFakeClockAt(f.now.Add(skew)),
		hf: f.cluster.ClientWith(f.t, options),
	}
	f.hosts = append(f.hosts, h)
	return h
}

func (f *fleet) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// record returns a task that records its run and finishes at once.
func (f *fleet) record(h *host) func() {
	return func() {
		run := fmt.Sprintf("%s@%.1f", h.name, h.clock.Since(epoch).Seconds())
		f.update(func() { f.runs = append(f.runs, run) })
	}
}

func (f *fleet) start(
	h *host, sharing gocron.SchedulerOption, definition gocron.JobDefinition, task gocron.Task,
	options ...gocron.JobOption,
) {
	clock, zone := gocron.WithClock(h.clock), gocron.WithLocation(time.UTC)
	h.Scheduler = must(gocron.NewScheduler(sharing, clock, zone))
	f.t.Cleanup(func() { h.Shutdown() })
	h.job = must(h.NewJob(definition, task, append(options, gocron.WithName(f.name))...))
	h.Start()
}

// advance moves the clocks in steps. After each step, it waits until the host has set its next
// timer, which gocron does only after it has consulted the locker, and until the run has finished.
func (f *fleet) advance(d time.Duration) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(background, 2*time.Minute)
	defer cancel()
	for end := f.now.Add(d); f.now.Before(end); f.now = f.now.Add(step) {
		for _, h := range f.hosts {
			h.clock.Advance(step)
			must(0, h.clock.BlockUntilContext(ctx, 1))
			eventually(f.t, "the run to finish", func() (idle bool) {
				isPastTick := must(h.job.NextRun()).After(h.clock.Now())
				f.update(func() { idle = f.working == 0 && (isPastTick || h.asking) })
				return idle
			})
		}
	}
}

func (f *fleet) awaitRuns(want string) {
	f.t.Helper()
	var got string
	defer func() {
		if got != "["+want+"]" {
			f.t.Errorf("the runs are %s, want [%s]", got, want)
		}
	}()
	eventually(f.t, "the runs", func() bool {
		f.update(func() { got = fmt.Sprint(f.runs) })
		return len(got) >= len(want)+2
	})
}
