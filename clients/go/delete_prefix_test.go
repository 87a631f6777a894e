package holdfast

import "testing"

func TestDeletingAPrefixEndsLocksOnlyOnRequest(t *testing.T) {
	n := newFakeNode(t, "kv.delete")
	c, ctx := n.client(), testContext(t)
	go c.KV.DeletePrefix(ctx, "jobs/")
	wantEqual(t, "locks", n.next("kv.delete").Params["locks"], nil)
	go c.KV.DeletePrefixAndLocks(ctx, "jobs/")
	wantEqual(t, "locks", n.next("kv.delete").Params["locks"], any(true))
	wantEqual(t, "locks of a step", DeletePrefixStep("jobs/").params["locks"], nil)
	wantEqual(t, "locks of a step", DeletePrefixAndLocksStep("jobs/").params["locks"], any(true))
	if _, err := c.KV.DeletePrefixAndLocks(ctx, ""); err == nil || DeletePrefixAndLocksStep("").err == nil {
		t.Error("the empty prefix was accepted")
	}
}
