package holdfast

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"
)

func ofTenant(name string) PushOption { return Labels(map[string]string{"tenant": name}) }

func valuesOf(ctx context.Context, queue *Queue[int], s Selection) (values string) {
	for item, err := range queue.Items(ctx, s) {
		check(err)
		values += string(item.Data)
	}
	return values
}

func TestConfigureChangesOnlyTheGivenSettings(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[int](c, name)
	check(queue.Configure(ctx, MaxClaimed(1), MaxItems(2), RateLimit(3, time.Second), MaxAttempts(4),
		RetryDelay(2*time.Second, time.Minute), MaxItemRun(time.Hour), BlockOnDead(true)))
	check(queue.Pause(ctx, "a test"))
	must(queue.PushAll(ctx, []int{1, 2}, Group("g")))
	want := QueueSettings{
		Limits: Limits{1, 2, 3, time.Second}, MaxAttempts: 4, RetryDelay: 2 * time.Second,
		MaxRetryDelay: time.Minute, MaxItemRun: time.Hour, BlockOnDead: true, Paused: true,
	}
	info := must(queue.Inspect(ctx))
	wantEqual(t, "the settings", info.Settings, want)
	wantEqual(t, "the backlog", info.Backlog, Backlog{Ready: 1, Blocked: 1, Waiting: info.Waiting})
	wantEqual(t, "the reason", info.Pause.Why, "a test")

	check(queue.Configure(ctx, MaxClaimed(0), RateLimit(0, 0), BlockOnDead(false)))
	check(queue.Resume(ctx))
	want.Limits, want.BlockOnDead, want.Paused = Limits{MaxItems: 2}, false, false
	wantEqual(t, "the new settings", must(queue.Inspect(ctx)).Settings, want)
}

func TestTenantsAreLimitedPausedAndListed(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[int](c, name)
	_, err := queue.Tenant(ctx, "a")
	wantEqual(t, "the code without tenants", codeOf(err), "INVALID_PARAMETER")
	check(queue.ConfigureTenants(ctx, "tenant", MaxClaimed(3), RateLimit(5, time.Second), ReturnDelaysTenant(true)))
	defaults := Limits{3, 0, 5, time.Second}
	wantEqual(t, "the settings", must(queue.Inspect(ctx)).TenantSettings, TenantSettings{defaults, "tenant", true})

	check(queue.LimitTenant(ctx, "a", MaxClaimed(0), MaxItems(1)))
	check(queue.PauseTenant(ctx, "a", "unpaid"))
	must(queue.Push(ctx, 1, ofTenant("a")))
	a := must(queue.Tenant(ctx, "a"))
	wantEqual(t, "the own limits", a.Limits, Limits{0, 1, 5, time.Second})
	wantEqual(t, "the tenant", fmt.Sprintln(a.Ready, a.HasOwnLimits, a.IsFull, a.HeldBy, a.Pause.Why), "1 true true paused unpaid\n")
	check(queue.ClearTenantLimits(ctx, "a"))
	check(queue.ResumeTenant(ctx, "a"))
	check(must(queue.Claim(ctx, 1))[0].Return(ctx, time.Hour))
	a = must(queue.Tenant(ctx, "a"))
	wantEqual(t, "the cleared limits", a.Limits, defaults)
	wantEqual(t, "the delay", fmt.Sprintln(a.HeldBy, a.HeldFor.Round(time.Hour), a.Outcomes.Returned), "returned 1h0m0s 1\n")

	batch := make([]BatchItem[int], tenantsPerPage)
	for i := range batch {
		batch[i].Options = []PushOption{ofTenant(fmt.Sprint(i))}
	}
	must(queue.PushBatch(ctx, batch))
	must(queue.Push(ctx, 2))
	list, count := must(queue.Tenants(ctx, 2)), 0
	for _, err := range queue.AllTenants(ctx) {
		check(err)
		count++
	}
	wantEqual(t, "the listings", fmt.Sprint(len(list.Tenants), list.Total, list.Shared.Ready, count), "2 1001 1 1001")
	check(queue.DisableTenants(ctx))
	wantEqual(t, "the label", must(queue.Inspect(ctx)).TenantSettings.Label, "")
}

func TestASelectionChangesOnlyItsOwnItems(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[int](c, name)
	check(queue.ConfigureTenants(ctx, "tenant"))
	a := must(queue.PushAll(ctx, []int{1, 2, 3}, ofTenant("a"), Delay(time.Hour)))
	b := must(queue.PushAll(ctx, []int{4, 5}, ofTenant("b")))
	for _, s := range []Selection{AllItems().OfTenant(""), ItemsByID(0), Selection{}.WithIDs(a[0].ID)} {
		_, err := queue.Purge(ctx, s, "")
		wantEqual(t, "the code", codeOf(err), "INVALID_PARAMETER")
	}
	for _, s := range []Selection{
		ItemsByID(), ItemsByID(a[0].ID).OfTenant("b"), DelayedItems().WithIDs(b[0].ID),
		ItemsByID().WithIDs(b[0].ID), ItemsByID(a[0].ID).WithIDs(b[0].ID), AllItems().OfTenant("a").OfTenant("b"),
	} {
		wantEqual(t, "listed", valuesOf(ctx, queue, s), "")
		wantEqual(t, "changed", must(queue.Requeue(ctx, s))+must(queue.Purge(ctx, s, "")), 0)
	}
	wantEqual(t, "requeued without a state", must(queue.Requeue(ctx, AllItems())), 0)
	wantEqual(t, "requeued by ID", must(queue.Requeue(ctx, ItemsByID(a[1].ID))), 1)
	wantEqual(t, "delayed", valuesOf(ctx, queue, DelayedItems()), "13")
	wantEqual(t, "purged by ID", must(queue.Purge(ctx, ItemsByID(a[0].ID), "")), 1)
	wantEqual(t, "purged again", must(queue.Purge(ctx, ItemsByID(a[0].ID), "")), 0)
	wantEqual(t, "listed by ID", valuesOf(ctx, queue, ItemsByID(b[0].ID, a[0].ID, a[2].ID)), "34")
	wantEqual(t, "purged by tenant", must(queue.Purge(ctx, AllItems().OfTenant("a"), "")), 2)

	ids := []int64{b[0].ID}
	for _, pushed := range must(queue.PushAll(ctx, make([]int, maxItemsPerChange))) {
		ids = append(ids, pushed.ID)
	}
	wantEqual(t, "purged in batches", must(queue.Purge(ctx, ItemsByID(ids...), "")), len(ids))
	wantEqual(t, "the rest", valuesOf(ctx, queue, AllItems()), "5")
	wantEqual(t, "a comparison", DeadItems().InGroup("g"), DeadItems().InGroup("g"))
}

func TestRetryInChoosesTheDelayAndCountsTheAttempt(t *testing.T) {
	c, ctx, name := connect(t)
	queue, busy := NewQueue[int](c, name), errors.New("busy")
	check(queue.Configure(ctx, MaxAttempts(2), RetryDelay(0, 0)))
	failures := []error{
		fmt.Errorf("wrapped: %w", RetryIn(busy, time.Hour)), RetryIn(busy, math.MaxInt64),
		RetryIn(busy, -time.Hour), RetryIn(Permanent(busy), time.Hour), RetryIn(nil, time.Hour),
	}
	must(queue.PushAll(ctx, []int{0, 1, 2, 3, 4}))
	handle := func(_ context.Context, item *Item[int]) error { return failures[item.Value] }
	check(queue.Work(ctx, handle, UntilEmpty()))
	wantEqual(t, "delayed", valuesOf(ctx, queue, DelayedItems()), "01")
	wantEqual(t, "dead", valuesOf(ctx, queue, DeadItems()), "23")
}
