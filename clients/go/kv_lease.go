package holdfast

import "context"

// A Lease is the lease on which a client holds its locks, and which the client renews until it is
// closed. The cluster deletes the keys that were put [WithLease] when the lease ends. Such keys
// therefore show which processes are alive, for example the instances of a service.
//
// A lease can end while its process lives, for example in an outage that is longer than
// [Options.TTL]. The client does not restore the keys. Wait for [Lease.Context] to be done, get a
// new lease, and put the keys again.
type Lease struct {
	// hold provides the context. It is not among the lease's holds, so it does not keep the client
	// from revoking a lease that has to be replaced.
	hold *hold
}

// Lease returns the client's current lease. It requests a lease if the client has none that it can
// rely on.
func (c *Client) Lease(ctx context.Context) (*Lease, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	const op = "lease.grant"
	if ctx.Err() != nil {
		return nil, contextError(ctx, op)
	}
	l, err := c.session.obtain(ctx, op, c.timeout(ctx))
	if err != nil {
		return nil, err
	}
	if l.handle == nil {
		l.handle = &Lease{&hold{name: "the lease " + l.id}}
		l.handle.hold.attach(context.Background(), l)
	}
	return l.handle, nil
}

// ID returns the value for the lease parameter of the operations of [Client.Call].
func (l *Lease) ID() string { return l.hold.lease.id }

// Context returns a context that is cancelled when the lease has ended, and [Options.Margin] before
// the lease can expire if keep-alives fail. Its [context.Cause] is then a [*LostError].
func (l *Lease) Context() context.Context { return l.hold.Context() }

// WithLease binds the key to lease, so that the cluster deletes the key when the lease ends. A
// later put replaces this setting. The option cannot be combined with [TTL]. The error of the write
// matches [ErrLeaseEnded] if the lease has ended.
func WithLease(lease *Lease) PutOption { return leaseOption{lease} }

type leaseOption struct{ *Lease }

func (o leaseOption) applyPut(params fields) error {
	if o.hold.Err() != nil { // The cluster may still accept the key, but would soon delete it.
		return &Error{Code: "LEASE_ENDED", Message: o.hold.name + " has ended; get a new lease " +
			"from Client.Lease, and put the key again"}
	}
	params["lease"] = o.ID()
	return nil
}

// KeepLease makes a put keep the key's current lease or TTL, which a put otherwise removes. The
// error of the put matches [ErrNotFound] if the key does not exist. The option cannot be combined
// with [TTL] or [WithLease].
func KeepLease() PutOption { return keepLeaseOption{} }

type keepLeaseOption struct{}

func (keepLeaseOption) applyPut(params fields) error {
	params["keepLease"] = true
	return nil
}

// noteEndedLease ends the lease that made the write k fail, if it is a lease of this client. The
// event about its end may arrive later, and [Client.Lease] must not return the lease meanwhile.
func (c *Client) noteEndedLease(k *call, err *Error) {
	if k.isWrite() && err.Is(ErrLeaseEnded) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if l := c.leases[err.detail("lease")]; l != nil {
			c.endLease(l, err.ending().loss())
		}
	}
}
