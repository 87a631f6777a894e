// Package holdfast is the client for Holdfast, a distributed lock and sequencing service. It
// provides locks, elections, a key-value store, service discovery, scheduled jobs, work queues and
// sequences.
//
//	hf, err := holdfast.Connect(holdfast.Options{})
//	if err != nil {
//		return err
//	}
//	defer hf.Close()
//
//	return hf.Lock("jobs/42").Run(ctx, func(ctx context.Context, h *holdfast.Held) error {
//		return charge(ctx, h.Token())
//	})
//
// # Holding and losing
//
// Locks, leaderships, runs and queue items are held on a lease, which the client renews in the
// background. If the process crashes, they pass to other clients after [Options.TTL]. If the
// process cannot reach the cluster, the holder's context is cancelled [Options.Margin] before
// that can happen. The time during which the machine is suspended counts.
//
// No client can stop a goroutine that is paused between checking its context and writing. Protect
// such writes with the holder's fencing token, or with [HeldBy] if they go to Holdfast itself.
//
// # Retries and errors
//
// The client reconnects and retries until the context of a call is done, or for [Options.Timeout]
// if the context has no deadline. The cluster recognizes retries, so a write takes effect at most
// once. A write that fails had no effect, unless its error matches [ErrOutcomeUnknown].
//
// The error of a call that ends with its context also matches the context's error and cause.
package holdfast
