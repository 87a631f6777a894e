package holdfast

import (
	"errors"
	"fmt"
	"strings"
)

// These errors classify the failures of this package. Test for them with [errors.Is], and use
// [errors.As] with [*Error] or [*LostError] for the details.
var (
	// ErrHeld means that another client holds the lock, and did not release it within the wait.
	ErrHeld = errors.New("holdfast: the lock is held")

	// ErrLost means that the caller no longer holds a lock, a leadership, a run or a queue item.
	// Another client may have taken over, so the caller must stop its work.
	ErrLost = errors.New("holdfast: the lock is lost")

	// ErrLeaseEnded means that a key cannot be bound to a [Lease], because the lease has ended.
	// Get a new lease from [Client.Lease], and put the key again.
	ErrLeaseEnded = errors.New("holdfast: the lease has ended")

	// ErrOutcomeUnknown means that a write may or may not have taken effect. Check the state
	// before you repeat the write. A write that fails with any other error had no effect.
	ErrOutcomeUnknown = errors.New("holdfast: the outcome is unknown")

	// ErrUnavailable means that no node could serve the request in time. It is safe to retry.
	ErrUnavailable = errors.New("holdfast: the cluster is unavailable")

	// ErrNotFound means that a key, job, item or other object does not exist, or that an election
	// has no leader.
	ErrNotFound = errors.New("holdfast: not found")

	// ErrConditionFailed means that a [Condition] on the key of a write was not met.
	ErrConditionFailed = errors.New("holdfast: the condition is not met")

	// ErrCompacted means that the history no longer contains the revision that a watch needs.
	// List the keys again, and watch from the revision of that list.
	ErrCompacted = errors.New("holdfast: the revision is no longer in the history")

	// ErrFinished means that a scheduled run cannot be claimed, because it has already finished or
	// is too old.
	ErrFinished = errors.New("holdfast: the run has finished")

	// ErrStopped means that an operator has stopped a run. It matches the [context.Cause] of the
	// handler's context, which is a [*StoppedError].
	ErrStopped = errors.New("holdfast: the run was stopped")

	// ErrStuck means that a handler is still running although it was told to stop. [OnError]
	// receives it for each such handler. Work returns it if all handlers of a queue's worker are long
	// past the queue's maxRunMs, or if a handler has long outlived its partition. Only a restart of
	// the process can stop those handlers.
	ErrStuck = errors.New("holdfast: all handlers are stuck")

	// ErrHandOver is the [context.Cause] of a handler's context if its partition is about to pass to
	// another worker. The partition is still held, so the handler can save its progress.
	ErrHandOver = errors.New("holdfast: the partition is being handed over; stop the work")

	// ErrNamespaceInUse means that a namespace contains held locks or running work, so clearing it
	// needs [ClearOptions.Force]. The error's details count the locks, runs, claims and workers.
	ErrNamespaceInUse = errors.New("holdfast: the namespace is in use")

	// ErrClosed means that the client was closed, or the [LiveMap], [Members] or [Registration]
	// that reports the error.
	ErrClosed = errors.New("holdfast: the client is closed")
)

// An Error describes a request that failed, either in the cluster or in the client.
type Error struct {
	// Op is the operation that failed, such as "kv.put". It is empty if no request was made.
	Op string
	// Code is one of the codes in docs/reference/errors.md, such as "PERMISSION_DENIED".
	Code string
	// Message says what happened and what to do about it.
	Message string
	// Retryable reports whether the same request may succeed later.
	Retryable bool
	// OutcomeUnknown reports whether the request may have taken effect.
	OutcomeUnknown bool
	// RequestID identifies the request in the node's log, if a node reported the error.
	RequestID string
	// Details contains further fields, which depend on Code. Numbers are float64. Convert a
	// revision or a token to int64 before printing it, because %v would use an exponent.
	Details map[string]any

	cause error
}

func (e *Error) Error() string {
	if e.Op == "" {
		return "holdfast: " + e.Message
	}
	return "holdfast: " + e.Op + ": " + e.Message
}

// Unwrap returns the error of the context that ended the call, or [ErrClosed], or nil.
func (e *Error) Unwrap() error { return e.cause }

// Is reports whether target is the error variable of this package that classifies e.
func (e *Error) Is(target error) bool {
	if e.OutcomeUnknown {
		return target == ErrOutcomeUnknown
	}
	switch e.Code {
	case "LOCK_HELD", "WAIT_TIMEOUT", "SLOT_TAKEN":
		return target == ErrHeld
	case "NOT_HELD", "NOT_CLAIMED":
		return target == ErrLost
	case "LEASE_ENDED":
		return target == ErrLeaseEnded
	case "NO_SUCH_LEASE":
		return target == ErrLeaseEnded || target == ErrNotFound
	case "CONDITION_FAILED":
		return target == ErrConditionFailed
	case "HISTORY_GONE":
		return target == ErrCompacted
	case "NAMESPACE_IN_USE":
		return target == ErrNamespaceInUse
	case "SLOT_CLOSED", "SLOT_LATE":
		return target == ErrFinished
	}
	if strings.HasPrefix(e.Code, "NO_SUCH_") || e.Code == "NOT_FOUND" {
		return target == ErrNotFound
	}
	return target == ErrUnavailable && isTransient(e.Code) && e.cause != ErrClosed
}

func (e *Error) detail(name string) string {
	text, _ := e.Details[name].(string)
	return text
}

// ending returns the details of a NOT_HELD or LEASE_ENDED error.
func (e *Error) ending() ending {
	return ending{Reason: e.detail("reason"), By: e.detail("by"), Why: e.detail("why")}
}

// A LossReason says why a lock was lost.
type LossReason string

// These are the values of [LostError.Reason].
const (
	// Unproven means that no keep-alive succeeded in time, so the lease may expire soon.
	Unproven LossReason = "unproven"
	// Expired means that the lease expired, or that a time limit of the lock or queue was reached.
	Expired LossReason = "expired"
	// Revoked means that the lease was revoked, or that the lock was released.
	Revoked LossReason = "revoked"
	// Broken means that another client broke the lock or deleted the item.
	Broken LossReason = "broken"
)

// A LostError reports that the caller no longer holds a lock, a leadership, a run or a queue item.
// It matches [ErrLost], and it is the [context.Cause] of the holder's context.
type LostError struct {
	// Name is the name of the lock, election, run or queue.
	Name   string
	Reason LossReason
	// By and Why contain what the client that broke the lock stated about itself and its reason.
	By, Why string

	explanation string
	isOverdue   bool // the cluster reports that the time limit has passed
	cause       error
}

func (e *LostError) Error() string {
	return fmt.Sprintf("holdfast: %s is no longer held: %s; stop the work", e.Name, e.explanation)
}

// Is reports whether target is [ErrLost].
func (e *LostError) Is(target error) bool { return target == ErrLost }

// Unwrap returns [ErrClosed] if the lock was lost because the client was closed, and otherwise nil.
func (e *LostError) Unwrap() error { return e.cause }

// A StoppedError is the [context.Cause] of a handler's context if an operator has stopped the run.
// The run is recorded as failed once the handler has returned, and is neither retried nor taken
// over.
type StoppedError struct {
	// By and Why say who stopped the run, and the reason that they gave.
	By, Why string
}

func (e *StoppedError) Error() string {
	return ErrStopped.Error() + ending{By: e.By, Why: e.Why}.blame()
}

// Is reports whether target is [ErrStopped].
func (e *StoppedError) Is(target error) bool { return target == ErrStopped }

// An ending is the cluster's account of why a grant or a lease has ended.
type ending struct{ Reason, By, Why string }

func (e ending) loss() LostError {
	loss := LostError{Reason: Expired, By: e.By, Why: e.Why, isOverdue: e.Reason == "overdue"}
	switch e.Reason {
	case "broken", "deleted":
		loss.Reason = Broken
	case "revoked", "released":
		loss.Reason = Revoked
	case "":
		e.Reason = "ended"
	}
	loss.explanation = "the cluster reports: " + e.Reason + e.blame()
	return loss
}

// blame returns text such as " by ops (stuck)", or "" if nobody is known to have caused the end.
func (e ending) blame() string {
	text := ""
	if e.By != "" {
		text += " by " + e.By
	}
	if e.Why != "" {
		text += " (" + e.Why + ")"
	}
	return text
}

// isTransient reports whether code means that a node cannot serve a request at the moment. The
// client retries such requests.
func isTransient(code string) bool {
	switch code {
	case "UNAVAILABLE", "NO_QUORUM", "OVERLOADED", "SHUTTING_DOWN", "TOO_MANY_REQUESTS",
		"TOO_MANY_CONNECTIONS", "REQUESTS_FULL", "IDEMPOTENCY_FULL":
		return true
	}
	return false
}

// isTemporary reports whether a long-running worker should pause and continue after err.
func isTemporary(err error) bool {
	var e *Error
	if !errors.As(err, &e) || errors.Is(err, ErrClosed) {
		return errors.Is(err, ErrLost) && !errors.Is(err, ErrClosed)
	}
	switch e.Code {
	case "STATE_FULL", "NOT_HELD", "LEASE_ENDED", "NO_SUCH_LEASE", "LEASE_FULL":
		return true
	}
	return e.Retryable || e.OutcomeUnknown
}

// codeOf returns the code of the [Error] in err, or "" if there is none.
func codeOf(err error) string {
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return ""
}

func invalid(format string, args ...any) *Error {
	return &Error{Code: "INVALID_PARAMETER", Message: fmt.Sprintf(format, args...)}
}

func unavailable(op, why string) *Error {
	return &Error{Op: op, Code: "UNAVAILABLE", Message: why, Retryable: true}
}

func closedError(op string) *Error {
	return &Error{Op: op, Code: "UNAVAILABLE", Message: "the client is closed", cause: ErrClosed}
}

// unknown returns a copy of e for a request that may have taken effect.
func (e *Error) unknown() *Error {
	u := *e
	u.Code, u.OutcomeUnknown, u.Retryable = "OUTCOME_UNKNOWN", true, false
	u.Message += "; the request may have taken effect, so check the state before retrying"
	return &u
}
