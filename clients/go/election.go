package holdfast

import (
	"context"
	"errors"
	"fmt"
	"iter"
)

// An Election chooses one leader among its candidates, in order of arrival. It is the same object
// as the exclusive lock of the same name, except that its holder publishes a value.
type Election struct {
	c    *Client
	name string
}

// Election returns the election with the given name.
func (c *Client) Election(name string) *Election { return &Election{c, name} }

// A Leadership is one term as the leader of an election. Releasing it resigns.
type Leadership struct{ *Held }

// Proclaim changes the value that the leader publishes.
func (l *Leadership) Proclaim(ctx context.Context, value string) error {
	return l.write(ctx, "election.proclaim", fields{"key": l.Key(), "value": value}, nil)
}

// Release resigns. It is like [Held.Release], and also does nothing if l is nil.
func (l *Leadership) Release() error {
	if l == nil {
		return nil
	}
	return l.Held.Release()
}

// Campaign waits until the caller is the leader, and publishes value, such as the leader's address.
// It is like [Lock.Acquire] in all other respects.
func (e *Election) Campaign(
	ctx context.Context, value string, options ...AcquireOption,
) (*Leadership, error) {
	return e.campaign(ctx, context.WithoutCancel(ctx), value, options...)
}

func (e *Election) campaign(
	ctx, parent context.Context, value string, options ...AcquireOption,
) (*Leadership, error) {
	params := fields{"name": e.name, "value": value}
	cl := grantClaim(parent, "election.campaign", params, leadershipHold, new(grant))
	for _, option := range options {
		option(&cl)
	}
	holds, err := e.c.session.acquire(ctx, cl)
	if err != nil {
		return nil, err
	}
	return &Leadership{&Held{holds[0]}}, nil
}

// Lead campaigns with value, and calls lead once the caller is the leader. The context of lead is
// cancelled when ctx is, and before another candidate can take over. If the leadership is lost,
// Lead waits for lead to return, and then campaigns again. It continues through outages of any
// length, including an outage that is in progress when it is called. Lead also campaigns again if
// the error of lead matches [ErrUnavailable] or [ErrOutcomeUnknown].
//
// If lead returns otherwise while the caller is the leader, Lead resigns and returns the error of
// lead, so nil always means that lead has finished. If ctx is done or the client is closed while
// the caller is only a candidate, the error matches ctx.Err() or [ErrClosed].
func (e *Election) Lead(
	ctx context.Context, value string, lead func(context.Context, *Leadership) error,
) error {
	if err := e.c.enter(); err != nil {
		return err
	}
	defer e.c.leave()
	// The first campaign has a timeout, so that a wrong endpoint shows in the log.
	for patient := false; ; patient = true {
		l, err := e.campaign(ctx, ctx, value, func(cl *claim) { cl.patient = patient })
		if err != nil {
			if !isTemporary(err) {
				return err
			}
			if ctx.Err() == nil {
				e.c.settings.Logger.WarnContext(ctx, "holdfast: the campaign failed and is retried",
					"election", e.name, "error", err)
			}
			if !sleep(ctx, workerBackoff) {
				return contextError(ctx, "election.campaign")
			}
			continue
		}
		err = l.run(func() error {
			err := lead(l.Context(), l)
			if err != nil && l.Context().Err() == nil && !errors.Is(err, context.Canceled) {
				l.reportFailure(err)
			}
			return err
		})
		// In an outage, a call of lead can time out before the leadership is lost.
		inOutage := errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown)
		loss := l.loss.Load()
		if loss == nil && (!inOutage || ctx.Err() != nil) {
			return err
		}
		if loss == nil || err != error(loss) && !errors.Is(err, context.Canceled) {
			e.c.settings.Logger.WarnContext(ctx,
				"holdfast: the leader's function failed; campaigning again",
				"election", e.name, "error", err)
			sleep(ctx, workerBackoff)
		}
	}
}

// reportFailure tells the cluster that the coming resignation is no hand-over. It must not delay
// the resignation, so it neither waits for the response nor counts towards maxInFlight.
func (l *Leadership) reportFailure(err error) {
	params := fields{"key": l.Key(), "progress": remark(fmt.Sprint("the holder failed: ", err))}
	k := newCall("lock.annotate", params, perConnection|urgent)
	k.lease = l.lease
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	l.c.start(k, releaseWithin)
}

// A Leader describes the leader of an election.
type Leader struct {
	// Value is the value that the leader publishes.
	Value string
	// Token is the fencing token of the leader's term.
	Token int64
	// Owner is the [Options.Owner] of the leader's client.
	Owner string
}

type wireLeader struct {
	wireValue
	Token int64
	Owner string
}

func (w *wireLeader) leader() *Leader {
	if w == nil {
		return nil
	}
	return &Leader{Value: string(w.value()), Token: w.Token, Owner: w.Owner}
}

// Leader returns the current leader. The error matches [ErrNotFound] if there is none.
func (e *Election) Leader(ctx context.Context) (*Leader, error) {
	const op = "election.leader"
	var result struct{ Leader *wireLeader }
	if err := e.c.Call(ctx, op, fields{"name": e.name}, &result); err != nil {
		return nil, err
	}
	if result.Leader == nil {
		return nil, &Error{Op: op, Code: "NOT_FOUND", Message: e.name + " has no leader"}
	}
	return result.Leader.leader(), nil
}

// Observe yields the current leader, and then each new leader or value. It yields nil while there
// is no leader. The sequence continues across reconnects, and ends after it has yielded an error,
// for example because ctx is done. The observer starts with this call, not with the loop.
func (e *Election) Observe(ctx context.Context) iter.Seq2[*Leader, error] {
	follow := e.c.subscribe(ctx, func() *subscription {
		return &subscription{op: "election.observe", params: fields{"name": e.name}, latest: true}
	})
	return func(yield func(*Leader, error) bool) {
		err := follow(func(m *message) bool { return yield(m.Leader.leader(), nil) })
		if err != nil {
			yield(nil, err)
		}
	}
}
