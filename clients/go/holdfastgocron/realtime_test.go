package holdfastgocron

import (
	"flag"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/jonboulle/clockwork"
)

var realTime = flag.Duration("real-time", 0, "how long TestRealTime runs")

type skewedClock struct {
	clockwork.Clock
	skew time.Duration
}

func (c skewedClock) Now() time.Time { return c.Clock.Now().Add(c.skew) }

// Each host stops in turn and is replaced, so the ticks pass between clocks in both directions.
func TestRealTime(t *testing.T) {
	if *realTime == 0 {
		t.Skip("set -real-time to run this test")
	}
	for _, kind := range []string{"locker", "elector"} {
		t.Run(kind, func(t *testing.T) {
			f, runs := newFleet(t), map[int64]int{}
			var stops []func()
			for i, end := 0, time.Now().Add(*realTime); time.Now().Before(end); i++ {
				clock := skewedClock{clockwork.NewRealClock(), time.Duration(i%3-1) * step}
				stops = append(stops, startInRealTime(f, kind, clock, func() {
					f.update(func() { runs[clock.Now().Unix()]++ })
				}))
				if len(stops) > 3 {
					time.Sleep(1300 * time.Millisecond)
					stops[0]()
					stops = stops[1:]
				}
			}
			for _, stop := range stops {
				stop()
			}
			gaps := -1 // The last tick has no successor.
			for second, count := range runs {
				if count > 1 {
					t.Errorf("the tick %d ran %d times", second, count)
				}
				if runs[second+1] == 0 {
					gaps++
				}
			}
			if t.Logf("%d ticks ran", len(runs)); gaps != 0 {
				t.Errorf("the ticks have %d gaps", gaps)
			}
		})
	}
}

func startInRealTime(f *fleet, kind string, clock clockwork.Clock, task func()) (stop func()) {
	hf, options := f.cluster.Client(f.t), Options{Clock: clock}
	locker := NewLocker(hf, options)
	sharing, resign := gocron.WithDistributedLocker(locker), func() {}
	if kind == "elector" {
		elector := NewElector(hf, f.name, options)
		sharing, resign = gocron.WithDistributedElector(elector), elector.Close
	}
	scheduler := must(gocron.NewScheduler(sharing, gocron.WithClock(clock)))
	locker.Attach(scheduler)
	must(scheduler.NewJob(everySecond, gocron.NewTask(task), gocron.WithName(f.name)))
	scheduler.Start()
	return func() {
		resign()
		scheduler.Shutdown()
	}
}
