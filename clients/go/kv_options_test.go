package holdfast

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestKeepLeaseKeepsTheExpiryAndGetAtReadsAnEarlierRevision(t *testing.T) {
	c, ctx, name := connect(t)
	revision := must(c.KV.Put(ctx, name, []byte("old"), TTL(time.Hour)))
	lease := keyOf(ctx, c, name).Lease
	must(c.KV.Put(ctx, name, []byte("new"), IfRevision(revision), KeepLease()))
	wantEqual(t, "the lease", keyOf(ctx, c, name).Lease, lease)
	wantEqual(t, "the old value", string(must(c.KV.GetAt(ctx, name, revision)).Value), "old")
}

func TestAnEmptyConditionNeverMakesAWriteUnconditional(t *testing.T) {
	c, ctx, name := connect(t)
	revision := must(c.KV.Put(ctx, name, []byte("old")))
	for _, condition := range []Condition{IfRevision(0), IfValue(nil)} {
		_, err := c.KV.Put(ctx, name, nil, condition)
		wantEqual(t, "the failure of "+condition.field, errors.Is(err, ErrConditionFailed), true)
	}
	_, err := c.KV.Delete(ctx, name, Condition{})
	wantEqual(t, "the code of a zero Condition", codeOf(err), "INVALID_PARAMETER")
	_, err = c.KV.Txn(ctx, Txn{If: []Comparison{{}}, Then: []Step{DeleteStep(name)}})
	wantEqual(t, "the failure of a zero Comparison", err != nil, true)
	err = c.Call(ctx, "kv.delete", fields{"key": name, "prevRevision": nil}, nil)
	if err == nil || !strings.Contains(err.Error(), "prevRevision is nil") {
		t.Errorf("a nil condition gave %v", err)
	}
	wantEqual(t, "the revision", must(c.KV.Get(ctx, name)).ModRevision, revision)
}

func TestANilHolderIsRejectedWithTheNameOfItsParameter(t *testing.T) {
	c, ctx, name := connect(t)
	wantRejection := func(_ any, err error) {
		t.Helper()
		if codeOf(err) != "INVALID_PARAMETER" || !strings.Contains(err.Error(), "heldBy: the holder") {
			t.Errorf("a nil holder gave %v", err)
		}
	}
	for _, holder := range []Holder{nil, (*Held)(nil), (*Item[int])(nil)} {
		wantRejection(c.KV.Put(ctx, name, nil, HeldBy(holder)))
		wantRejection(NewQueue[int](c, name).Push(ctx, 1, PushHeldBy(holder)))
	}
	wantRejection(c.KV.Txn(ctx, Txn{HeldBy: (*Held)(nil), Then: []Step{PutStep(name, nil)}}))
}
