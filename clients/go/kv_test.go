package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestPagesOfAListShareOneRevision(t *testing.T) {
	c, ctx, name := connect(t)
	for _, key := range []string{"a", "b\xff", "c", "d"} {
		must(c.KV.Put(ctx, name+"/"+key, nil))
	}
	var pages [][]string
	for next := (&ListOptions{Limit: 2}); next != nil; {
		page := must(c.KV.ListPage(ctx, name+"/", *next))
		var keys []string
		for _, record := range page.Records {
			keys = append(keys, record.Key[len(name)+1:])
		}
		pages, next = append(pages, keys), page.Next
		must(c.KV.Delete(ctx, name+"/c"))
	}
	wantEqual(t, "the pages", fmt.Sprint(pages), "[[a b\xff] [c d]]")
	_, err := c.KV.ListPage(ctx, name, ListOptions{Limit: -1})
	wantEqual(t, "the code", codeOf(err), "INVALID_PARAMETER")
}

func TestPageIsFilledFromShortResponses(t *testing.T) {
	n := newFakeNode(t, "kv.range")
	c, ctx := n.client(), testContext(t)
	pages := make(chan Page)
	go func() { pages <- must(c.KV.ListPage(ctx, "", ListOptions{Limit: 2})) }()
	for i, want := range []string{"2 <nil> <nil>", "1 k0 7"} {
		r := n.next("kv.range")
		got := fmt.Sprintf("%v %v %v", r.Params["limit"], r.Params["after"], r.Params["revision"])
		wantEqual(t, "the limit, start and revision", got, want)
		records := []fields{{"key": fmt.Sprint("k", i)}}
		r.send(fields{"id": r.ID, "ok": fields{"records": records, "more": true, "revision": 7 + i}})
	}
	wantEqual(t, "the next page", *receive(t, pages).Next, ListOptions{2, "k1", 7})
}

func TestKeysEndWithTheirLease(t *testing.T) {
	observer, ctx, name := connect(t)
	c, _, _ := connect(t)
	count := func() int { return len(must(observer.KV.ListPage(ctx, name+"/", ListOptions{})).Records) }
	lease := must(c.Lease(ctx))
	must(c.KV.Put(ctx, name+"/a", nil, WithLease(lease)))
	must(c.KV.Txn(ctx, Txn{Then: []Step{PutStep(name+"/b", nil, WithLease(lease))}}))
	check(must(c.Lock(name + "-lock").Acquire(ctx)).Release())
	wantEqual(t, "the lease after a lock cycle", must(c.Lease(ctx)), lease)
	wantEqual(t, "the number of keys", count(), 2)
	_, err := c.KV.Put(ctx, name+"/c", nil, WithLease(lease), TTL(time.Hour))
	wantEqual(t, "the code with a TTL", codeOf(err), "INVALID_PARAMETER")

	check(observer.Call(ctx, "lease.revoke", fields{"lease": lease.ID()}, nil))
	receive(t, lease.Context().Done())
	wantLoss(t, context.Cause(lease.Context()), Revoked)
	wantEqual(t, "the number of keys after the revocation", count(), 0)

	lease = must(c.Lease(ctx))
	must(c.KV.Put(ctx, name+"/a", nil, WithLease(lease)))
	c.Close()
	wantError(t, context.Cause(lease.Context()), ErrClosed)
	eventually(t, "the key is deleted", func() bool { return count() == 0 })
}

func TestAppendedKeysAreListedInOrder(t *testing.T) {
	c, ctx, name := connect(t)
	var keys []string
	for _, option := range []PutOption{TTL(time.Hour), WithLease(must(c.Lease(ctx)))} {
		key, revision, err := c.KV.Append(ctx, name, []byte("a"), option)
		check(err)
		wantEqual(t, "the revision", must(c.KV.Get(ctx, key)).CreateRevision, revision)
		keys = append(keys, key)
	}
	records := must(c.KV.ListPage(ctx, name+"/", ListOptions{})).Records
	wantEqual(t, "the keys", [2]string{records[0].Key, records[1].Key}, [2]string(keys))
	_, _, err := c.KV.Append(ctx, name, nil, IfAbsent())
	wantEqual(t, "the code with a condition", codeOf(err), "UNKNOWN_FIELD")
}

func TestLeaseIsReplacedAfterItsDeadline(t *testing.T) {
	n := newFakeNode(t)
	c, ctx := n.client(), testContext(t)
	lease := must(c.Lease(ctx))
	c.clock.slept.Add(int64(time.Hour))
	_, err := c.KV.Put(ctx, "a", nil, WithLease(lease))
	wantError(t, err, ErrLeaseEnded)
	wantEqual(t, "the number of writes", n.count("kv.put"), 0)
	wantLoss(t, context.Cause(lease.Context()), Unproven)
	must(c.KV.Put(ctx, "a", nil, WithLease(must(c.Lease(ctx)))))
}

func TestLeaseIsReplacedAfterAWriteReportsItsEnd(t *testing.T) {
	n := newFakeNode(t, "kv.put")
	c, ctx := n.client(), testContext(t)
	for _, code := range []string{"LEASE_ENDED", "NO_SUCH_LEASE"} {
		lease := must(c.Lease(ctx))
		result := background(func() error {
			_, err := c.KV.Put(ctx, "a", nil, WithLease(lease))
			return err
		})
		r := n.next("kv.put")
		r.send(fields{"id": r.ID, "error": fields{"code": code, "details": r.Params}})
		wantError(t, receive(t, result), ErrLeaseEnded)
		if lease.Context().Err() == nil || must(c.Lease(ctx)) == lease {
			t.Errorf("the lease is still in use after %s", code)
		}
	}
}

func TestDeletingAPrefixNamesItsHolder(t *testing.T) {
	n := newFakeNode(t, "kv.delete")
	c, ctx := n.client(), testContext(t)
	h := must(c.Lock("a").Acquire(ctx))
	go c.KV.DeletePrefix(ctx, "state/", HeldBy(h))
	if guard, _ := n.next("kv.delete").Params["heldBy"].(fields); guard["key"] != h.Key() {
		t.Errorf("heldBy is %v, want the key %s", guard, h.Key())
	}
}
