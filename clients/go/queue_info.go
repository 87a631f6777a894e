package holdfast

import (
	"context"
	"time"
)

// A Backlog contains the numbers of items in each state.
type Backlog struct {
	Ready   int // waiting for a worker, or for a limit
	Blocked int // waiting for an earlier item of their group
	Delayed int // waiting for a delay, a time or a retry
	Claimed int
	Dead    int
	// Claimable is the number of ready items that limits and pauses allow to be claimed now. It is
	// 0 in [Priorities].
	Claimable int
	// Waiting is the longest current wait of an item.
	Waiting time.Duration
}

// Priorities contains the backlog of each level.
type Priorities struct{ High, Normal, Low Backlog }

// Limits are the limits of a queue or a tenant. Zero means no limit.
type Limits struct {
	MaxClaimed, MaxItems int
	RateLimit            int
	RateWindow           time.Duration
}

// QueueSettings are the settings that [Queue.Configure] and [Queue.Pause] change.
type QueueSettings struct {
	Limits
	MaxAttempts               int
	RetryDelay, MaxRetryDelay time.Duration
	MaxItemRun                time.Duration
	KeepDead                  time.Duration // 0 if dead items do not expire
	PriorityLabel             string        // empty while priorities are turned off
	BlockOnDead, Paused       bool
}

// TenantSettings are the settings that [Queue.ConfigureTenants] changes.
type TenantSettings struct {
	Limits
	Label              string // empty while tenants are turned off
	ReturnDelaysTenant bool
}

// PauseInfo describes the pause of a queue or a tenant.
type PauseInfo struct {
	By, Why string
	Since   time.Duration
}

// QueueInfo is the result of [Queue.Inspect].
type QueueInfo struct {
	Backlog
	Settings       QueueSettings
	TenantSettings TenantSettings
	Pause          *PauseInfo    // nil unless the queue is paused
	Oldest         time.Duration // the age of the oldest item that is not dead
	TenantCount    int
	BlockedGroups  int // the number of groups that a dead item blocks
	DedupeKeys     int
	Expired        int64       // the number of dead items that KeepDead has deleted
	Priorities     *Priorities // nil in a queue without priorities
}

// Inspect returns the queue's settings and counts. An unused queue has the default settings.
func (q *Queue[T]) Inspect(ctx context.Context) (QueueInfo, error) {
	var w struct {
		wireBacklog
		Settings       wireQueueSettings
		TenantSettings struct {
			wireLimits
			Label              string
			ReturnDelaysTenant bool
		}
		Pause                                  *wirePause
		Priorities                             *wirePriorities
		OldestMs, Expired                      int64
		TenantCount, BlockedGroups, DedupeKeys int
	}
	if err := q.call(ctx, "queue.inspect", fields{}, &w); err != nil {
		return QueueInfo{}, err
	}
	tenants := w.TenantSettings
	return QueueInfo{
		Backlog: w.backlog(), Settings: w.Settings.settings(), Pause: w.Pause.info(),
		TenantSettings: TenantSettings{tenants.limits(), tenants.Label, tenants.ReturnDelaysTenant},
		Oldest:         fromMillis(w.OldestMs), TenantCount: w.TenantCount,
		BlockedGroups: w.BlockedGroups, DedupeKeys: w.DedupeKeys,
		Expired: w.Expired, Priorities: w.Priorities.info(),
	}, nil
}

type wireQueueSettings struct {
	QueueSettings
	RateWindowMs, RetryMs, RetryMaxMs, MaxRunMs, KeepDeadMs int64
}

func (w wireQueueSettings) settings() QueueSettings {
	w.RetryDelay, w.MaxRetryDelay = fromMillis(w.RetryMs), fromMillis(w.RetryMaxMs)
	w.RateWindow, w.MaxItemRun = fromMillis(w.RateWindowMs), fromMillis(w.MaxRunMs)
	w.KeepDead = fromMillis(w.KeepDeadMs)
	return w.QueueSettings
}

type wireBacklog struct {
	Backlog
	WaitingMs int64
}

func (w wireBacklog) backlog() Backlog {
	w.Waiting = fromMillis(w.WaitingMs)
	return w.Backlog
}

type wirePriorities struct{ High, Normal, Low wireBacklog }

func (w *wirePriorities) info() *Priorities {
	if w == nil {
		return nil
	}
	return &Priorities{w.High.backlog(), w.Normal.backlog(), w.Low.backlog()}
}

type wireLimits struct {
	Limits
	RateWindowMs int64
}

func (w wireLimits) limits() Limits {
	w.RateWindow = fromMillis(w.RateWindowMs)
	return w.Limits
}

type wirePause struct {
	By, Why string
	SinceMs int64
}

func (w *wirePause) info() *PauseInfo {
	if w == nil {
		return nil
	}
	return &PauseInfo{w.By, w.Why, fromMillis(w.SinceMs)}
}
