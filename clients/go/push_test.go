package holdfast

import (
	"fmt"
	"testing"
	"time"
)

func TestOptionsOfAnItemOverrideThoseOfItsBatch(t *testing.T) {
	c, ctx, name := connect(t)
	queue, past := NewQueue[int](c, name), At(time.Now().Add(-time.Hour))
	pushed := must(queue.PushBatch(ctx, []BatchItem[int]{
		{1, nil},
		{2, []PushOption{past, Dedupe("k", time.Hour)}},
		{3, []PushOption{past, Dedupe("k", time.Hour)}},
		{4, []PushOption{past, Group("own")}},
	}, Group("shared"), Delay(time.Hour)))
	wantEqual(t, "the third result", pushed[2], Pushed{pushed[1].ID, true})
	claimed := ""
	for _, item := range must(queue.Claim(ctx, 10)) {
		claimed += fmt.Sprintf("%d:%s ", item.Value, item.Group)
	}
	wantEqual(t, "the claimed items", claimed, "2:shared 4:own ")
}

func TestOnlyTheCurrentHolderCanPushWithAGuard(t *testing.T) {
	c, ctx, name := connect(t)
	queue, h := NewQueue[int](c, name), must(c.Lock(name).Acquire(ctx))
	guard := PushHeldBy(h)
	first := must(queue.Push(ctx, 1, guard))
	second := must(queue.PushAll(ctx, []int{2}, guard))[0]
	items := must(queue.Claim(ctx, 2))
	wantEqual(t, "the IDs", [2]int64{first.ID, second.ID}, [2]int64{items[0].ID, items[1].ID})
	_, err := queue.PushBatch(ctx, []BatchItem[int]{{3, []PushOption{guard}}})
	wantEqual(t, "the guard of an item is rejected", err != nil, true)
	wantEqual(t, "the guard of a step is rejected", queue.PushStep(3, guard).err != nil, true)
	check(h.Release())
	_, err = queue.Push(ctx, 4, guard)
	wantError(t, err, ErrLost)
	_, err = queue.PushAll(ctx, []int{5}, guard)
	wantError(t, err, ErrLost)
}
