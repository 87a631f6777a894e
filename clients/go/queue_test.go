package holdfast

import "testing"

func TestItemsAreStoredWithoutHTMLEscapes(t *testing.T) {
	c, ctx, name := connect(t)
	must(NewQueue[string](c, name).Push(ctx, "<b>R&D</b>"))
	var result struct{ Items []struct{ Value string } }
	check(c.Call(ctx, "queue.claim", fields{"name": name, "ttlMs": 60_000}, &result))
	wantEqual(t, "the stored value", result.Items[0].Value, `"<b>R&D</b>"`)
}

func TestItemMayBeginWithByteOrderMark(t *testing.T) {
	c, ctx, name := connect(t)
	check(c.Call(ctx, "queue.push", fields{"name": name, "value": "\uFEFF7\r\n"}, nil))
	items := must(NewQueue[int](c, name).Claim(ctx, 1, Wait(0)))
	if len(items) != 1 {
		t.Fatalf("claimed %d items, want 1", len(items))
	}
	wantEqual(t, "the value", items[0].Value, 7)
}
