package holdfast

import (
	"context"
	"time"
)

// RegisterOptions configure [Registry.Register].
type RegisterOptions struct {
	// ID names the instance, and must not contain a slash. The default is a random ID.
	ID string
	// TTL is how long the instance stays listed after its process has crashed. It must be between
	// one second and one day. The default is [Options.TTL].
	TTL time.Duration
}

// A Registration keeps one instance of a service listed. It is safe for concurrent use.
//
// Two processes can briefly use the same ID, for example during a rolling restart. The process that
// registers last then owns the key, and the other process registers again once the key is deleted.
type Registration[T any] struct {
	registry *Registry[T]
	instance *instance
}

// Register lists an instance with a value, such as its address, and replaces any instance with the
// same ID. The context limits only the first write. The instance stays listed until the
// registration or the client is closed. If its lease expires in an outage or its key is deleted,
// the client registers it again.
//
// With access control, the user needs the permissions read and write on the instance's key. Without
// read, only the first write succeeds.
func (r *Registry[T]) Register(
	ctx context.Context, value T, options RegisterOptions,
) (*Registration[T], error) {
	if err := r.checkName(); err != nil {
		return nil, err
	}
	encoded, err := r.encode(value)
	if err != nil {
		return nil, err
	}
	in, err := newInstance(r.c, r.name, options)
	if err != nil {
		return nil, err
	}
	if err := in.start(ctx, encoded); err != nil {
		return nil, err
	}
	return &Registration[T]{r, in}, nil
}

// ID returns the ID of the instance.
func (r *Registration[T]) ID() string { return r.instance.id }

// Context returns a context that is cancelled when the instance is replaced or closed, but not in
// an outage. Its [context.Cause] is a [*LostError] if another process has registered with the same
// ID, and otherwise matches [ErrClosed]. A replaced instance registers again once the other process
// has left, and Context then returns a new context. Call [Registration.Close] to prevent that.
func (r *Registration[T]) Context() context.Context {
	r.instance.c.mu.Lock()
	defer r.instance.c.mu.Unlock()
	return r.instance.listed
}

// Update replaces the instance's value, and keeps its place in the list. While the instance is
// replaced or closed, Update returns the cause of [Registration.Context]. If the error matches
// [ErrOutcomeUnknown], the client uses the new value when it registers the instance again.
func (r *Registration[T]) Update(ctx context.Context, value T) error {
	encoded, err := r.registry.encode(value)
	if err != nil {
		return err
	}
	return r.instance.rewrite(ctx, encoded)
}

// Close unregisters the instance, and waits up to two seconds for the cluster to confirm that. If
// the cluster is unreachable, the instance disappears after its TTL. Later calls have no effect.
func (r *Registration[T]) Close() {
	r.instance.stop(closedObjectError("registration"))
	<-r.instance.stopped
}
