package holdfast

import (
	"context"
	"strings"
	"testing"
)

func TestWorkerGetsTenantsInTurnAndWithinTheirLimit(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[string](c, name)
	check(c.Call(ctx, "queue.configuretenants", fields{"name": name, "label": "customer"}, nil))
	push := func(values ...string) {
		for _, value := range values {
			must(queue.Push(ctx, value, Labels(map[string]string{"customer": value[:1]})))
		}
	}
	push("a1", "a2", "a3", "b1", "b2")
	seen := make(chan string, 5)
	check(queue.Work(ctx, func(_ context.Context, item *Item[string]) error {
		seen <- item.Value
		return nil
	}, UntilEmpty()))
	wantEqual(t, "the number of items", len(seen), 5)
	order := []string{<-seen, <-seen, <-seen, <-seen, <-seen}
	wantEqual(t, "the order", strings.Join(order, " "), "a1 b1 a2 b2 a3")

	check(c.Call(ctx, "queue.configuretenants", fields{"name": name, "maxClaimed": 1}, nil))
	push("a4", "a5", "b3")
	var info struct{ Ready, Claimable int }
	check(c.Call(ctx, "queue.inspect", fields{"name": name}, &info))
	wantEqual(t, "the ready and claimable items", [2]int{info.Ready, info.Claimable}, [2]int{3, 2})
	wantEqual(t, "the claimed items", len(must(queue.Claim(ctx, 10, Wait(0)))), 2)
}
