// Package holdfastgocron lets the gocron schedulers of several hosts share their jobs, so that each
// tick runs on only one host.
//
// A plain lock is not enough for that. If a job finishes before the clock of another host reaches
// the same tick, that host finds the lock free and runs the tick again. This package therefore
// records in the cluster which ticks have been claimed.
//
// Prefer the [Locker], which claims each tick of each job. Use the [Elector] if all jobs should run
// on the same host. The README states the limits of both.
package holdfastgocron

import (
	"cmp"
	"log/slog"

	"github.com/jonboulle/clockwork"
)

// Options configure a [Locker] or an [Elector]. The zero value is valid.
type Options struct {
	// Clock must be the clock that the scheduler received with gocron.WithClock, if any.
	Clock clockwork.Clock

	// Logger receives the failures that gocron would discard. The default is [slog.Default].
	Logger *slog.Logger
}

func (o Options) withDefaults() Options {
	if o.Clock == nil {
		o.Clock = clockwork.NewRealClock()
	}
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}
