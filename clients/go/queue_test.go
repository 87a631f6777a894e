package holdfast

import (
	"strings"
	"testing"
	"time"
)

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

func TestTextCodecReadsAndWritesItemsUnchanged(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[string](c, name).WithCodec(TextCodec{})
	check(c.Call(ctx, "queue.push", fields{"name": name, "value": "plain text"}, nil))
	must(queue.PushAll(ctx, []string{"", "\xff"}))
	var values []string
	for _, item := range must(queue.Claim(ctx, 10, Wait(0))) {
		values = append(values, item.Value)
	}
	wantEqual(t, "the values", strings.Join(values, "|"), "plain text||\xff")
}

func TestEmptyDedupeKeySuppressesNothing(t *testing.T) {
	c, ctx, name := connect(t)
	for i := range 2 {
		pushed := must(NewQueue[int](c, name).Push(ctx, i, Dedupe("", time.Hour)))
		wantEqual(t, "Duplicate", pushed.Duplicate, false)
	}
}
