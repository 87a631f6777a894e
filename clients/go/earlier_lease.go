package holdfast

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"strings"
)

// checksEarlierLease reports whether k must wait for a check, which it then starts. That applies to
// a write to a hold whose lease came from an earlier cluster at the same endpoints. A restored
// cluster knows the lease, and accepts the write. A new, empty cluster reuses keys and tokens, so
// the write could end or change another client's hold there.
func (c *Client) checksEarlierLease(k *call) bool {
	if k.lease == nil || k.is(undoable) || k.lease.cluster == c.link.cluster {
		return false
	}
	check := newCall("lease.get", fields{"lease": k.lease.id}, perConnection)
	check.then = func(_ json.RawMessage, err *Error) *Error {
		switch {
		case k.state != unsent || c.link.conn == nil || err != nil && err.Code == "UNAVAILABLE":
			// The check has ended with its connection, and the next connection asks again.
		case err != nil && err.Code == "NO_SUCH_LEASE":
			c.finish(k, nil, k.failure(k.unknownHold()))
		default:
			c.enqueue(k)
		}
		return nil
	}
	c.start(check, never)
	return true
}

// A holdParameter names a hold in a request. Only its fields are sent.
type holdParameter struct {
	fields fields
	lease  *lease
}

func (h *hold) asParameter() holdParameter { return holdParameter{h.guard(), h.lease} }

// parameterOf returns a parameter that cannot be encoded if h is nil or a nil pointer.
func parameterOf(h Holder) holdParameter {
	if v := reflect.ValueOf(h); h == nil || v.Kind() == reflect.Pointer && v.IsNil() {
		return holdParameter{}
	}
	return h.asParameter()
}

// dependOnHold makes k subject to the check if its params name a hold.
func (k *call) dependOnHold(params fields) {
	for _, name := range []string{"heldBy", "item"} {
		if held, ok := params[name].(holdParameter); ok {
			k.lease, k.holdCode = held.lease, "NOT_HELD"
			if held.fields["queue"] != nil {
				k.holdCode = "NOT_CLAIMED"
			}
		}
	}
}

// write is like [Client.Call], for a write that changes the hold without ending it.
func (h *hold) write(ctx context.Context, op string, params fields, result any) error {
	k := newCall(op, params, ordinary)
	k.lease = h.lease
	return h.c.call(ctx, k, result)
}

// unknownHold returns the error that a cluster reports for a hold that it does not know.
func (k *call) unknownHold() *Error {
	const message = "the endpoints now belong to another cluster, which does not know the lease"
	code := "NOT_HELD"
	if strings.HasPrefix(k.op, "queue.") || k.op == "kv.txn" {
		code = "NOT_CLAIMED"
	}
	return &Error{Op: k.op, Code: cmp.Or(k.holdCode, code), Message: message}
}
