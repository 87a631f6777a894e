package holdfast

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"sync"
)

// A LiveMap is a local copy of all keys with a prefix, which the client keeps up to date. The name
// of an entry is its key without the prefix. The map always reflects a single revision, so the
// writes of a transaction appear together. It is safe for concurrent use.
//
// Reading sends no request. During an outage, the map keeps its last contents. If the history no
// longer contains the changes that the map has missed, or the cluster was restored or replaced, the
// map reads all keys again.
//
// All readers share the bytes of each [Record.Value], and must not modify them.
type LiveMap struct {
	c       *Client
	prefix  string
	ctx     context.Context // done when the updates have stopped
	stop    context.CancelCauseFunc
	stopped chan struct{} // closed when the goroutine has returned

	// mu is separate from the client's lock, so that copying a large map delays no keep-alive.
	mu       sync.Mutex
	records  map[string]Record
	revision int64
	changed  signal
}

// Live reads all keys that begin with prefix, and returns a map that follows their changes. The
// context limits only the first read. The map is updated until it or the client is closed.
func (kv *KV) Live(ctx context.Context, prefix string) (*LiveMap, error) {
	c := kv.c
	m := &LiveMap{c: c, prefix: prefix, stopped: make(chan struct{})}
	sub, err := m.load(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing.Err() != nil {
		return nil, closedError("")
	}
	m.ctx, m.stop = c.untilClosed(context.WithoutCancel(ctx))
	c.spawn(func() { m.follow(sub) })
	return m, nil
}

// Get returns the record with the given name, and reports whether it exists.
func (m *LiveMap) Get(name string) (Record, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	record, ok := m.records[name]
	return record, ok
}

// Snapshot returns a copy of all records by name, and the revision that they reflect. Use it to
// read related keys, because the map can change between two calls of [LiveMap.Get].
func (m *LiveMap) Snapshot() (_ map[string]Record, revision int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.records), m.revision
}

// Observe yields a snapshot immediately, and another after each change. A loop that is slower than
// the changes skips to the newest contents, and delays neither the map nor other readers. To
// process every single change, use [KV.Watch].
//
// The sequence ends after it has yielded an error, which happens when ctx is done or the map has
// stopped updating. Leaving the loop does not close the map.
func (m *LiveMap) Observe(ctx context.Context) iter.Seq2[map[string]Record, error] {
	return observeMap(ctx, m, func() map[string]Record {
		records, _ := m.Snapshot()
		return records
	})
}

// Err returns nil while the map is being updated, even during an outage. Otherwise it returns why
// the updates have stopped permanently: an error that matches [ErrClosed], or an error of the
// cluster, such as a revoked permission. The map then keeps its last contents.
func (m *LiveMap) Err() error { return context.Cause(m.ctx) }

// Close stops the updates. Later calls have no effect.
func (m *LiveMap) Close() {
	m.stop(closedObjectError("map"))
	<-m.stopped
}

// nextChange returns a channel that is closed when the contents change.
func (m *LiveMap) nextChange() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed.wait()
}

// observeMap yields the result of read now, and after each change of m.
func observeMap[V any](ctx context.Context, m *LiveMap, read func() V) iter.Seq2[V, error] {
	return func(yield func(V, error) bool) {
		var none V
		for ctx.Err() == nil {
			if err := m.Err(); err != nil {
				yield(none, err)
				return
			}
			// The channel is taken before the read, so that no change can fall between the two.
			changed := m.nextChange()
			if !yield(read(), nil) {
				return
			}
			select {
			case <-changed:
			case <-m.ctx.Done():
			case <-ctx.Done():
			}
		}
		yield(none, contextError(ctx, ""))
	}
}

// load replaces the contents, and returns the subscription that continues after them.
func (m *LiveMap) load(ctx context.Context) (*subscription, error) {
	// If the cluster changes during the list, the watch must fail, so the earlier id counts.
	cluster := m.c.clusterID()
	list, revision, err := m.c.KV.List(ctx, m.prefix)
	if err != nil {
		return nil, err
	}
	records := make(map[string]Record, len(list))
	for _, record := range list {
		records[record.Key[len(m.prefix):]] = record
	}
	m.mu.Lock()
	if !maps.EqualFunc(m.records, records, isSameRecord) {
		m.changed.fire()
	}
	m.records, m.revision = records, revision
	m.mu.Unlock()
	return &subscription{
		op: "watch.start", params: fields{"prefix": m.prefix},
		next: revision + 1, reached: revision, cluster: cmp.Or(cluster, m.c.clusterID()),
	}, nil
}

// isSameRecord also compares the values, because two clusters can use the same revisions.
func isSameRecord(a, b Record) bool {
	return a.ModRevision == b.ModRevision && string(a.Value) == string(b.Value)
}

func (m *LiveMap) follow(sub *subscription) {
	defer close(m.stopped)
	var err error
	for err == nil {
		if err = m.c.follow(m.ctx, sub, m.apply); errors.Is(err, ErrCompacted) {
			sub, err = m.reload()
		}
	}
	if m.ctx.Err() == nil && m.c.closing.Err() == nil {
		m.c.log(slog.LevelError, "holdfast: a live map has stopped updating; create it again",
			"prefix", m.prefix, "error", err)
	}
	m.stop(err)
}

// reload retries load through outages, and through compactions between two pages.
func (m *LiveMap) reload() (*subscription, error) {
	for {
		sub, err := m.load(m.ctx)
		if !isTemporary(err) && !errors.Is(err, ErrCompacted) || !sleep(m.ctx, workerBackoff) {
			return sub, err
		}
	}
}

// apply applies all changes of one revision. An event without changes only advances the revision.
func (m *LiveMap) apply(event *message) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.revision = event.Revision
	for i := range event.Changes {
		change := event.Changes[i].change()
		if name := change.Key[len(m.prefix):]; change.Deleted {
			delete(m.records, name)
		} else {
			m.records[name] = change.Record
		}
		m.changed.fire()
	}
	return true
}

// clusterID returns the id of the cluster of the last connection, or "" before the first.
func (c *Client) clusterID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.link.cluster
}

// untilClosed returns a context that is also cancelled when the client starts to close.
func (c *Client) untilClosed(parent context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	detach := context.AfterFunc(c.closing, func() { cancel(closedError("")) })
	return ctx, func(cause error) {
		detach()
		cancel(cause)
	}
}

func closedObjectError(name string) *Error {
	return &Error{Code: "UNAVAILABLE", Message: "the " + name + " is closed", cause: ErrClosed}
}
