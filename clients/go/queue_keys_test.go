package holdfast

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestAnItemIsReplacedFoundAndCancelledByKey(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[int](c, name)
	cancel := func(includeRunning bool) Cancellation {
		return must(queue.Cancel(ctx, "Zoë", CancelOptions{IncludeRunning: includeRunning}))
	}
	must(queue.Push(ctx, 1, DedupeReplace("Zoë")))
	second := must(queue.Push(ctx, 2, DedupeReplace("Zoë"), Delay(time.Hour)))
	item, found, err := queue.Find(ctx, "Zoë")
	wantEqual(t, "the item", fmt.Sprint(item.Value, item.DueIn.Round(time.Hour), found, err), "2 1h0m0s true <nil>")
	_, found, err = NewQueue[string](c, name).Find(ctx, "Zoë")
	wantEqual(t, "an undecodable item is found with an error", found && err != nil, true)
	wantEqual(t, "a waiting item", cancel(false), Cancellation{ItemCancelled, second.ID})
	wantEqual(t, "no item", cancel(false), Cancellation{Outcome: ItemNotFound})
	_, found, err = queue.Find(ctx, "Zoë")
	wantEqual(t, "a free key", fmt.Sprint(found, err), "false <nil>")

	third := must(queue.Push(ctx, 3, DedupeUntilFinished("Zoë", 0)))
	running := must(queue.Claim(ctx, 1))[0]
	wantEqual(t, "a push during the run", must(queue.Push(ctx, 4, DedupeUntilFinished("Zoë", 0))), Pushed{third.ID, true})
	wantEqual(t, "a running item", cancel(false).Outcome, ItemRunning)
	check(running.Ack(ctx, queue.PushStep(5, DedupeUntilFinished("Zoë", 0))))
	wantEqual(t, "the follow-up", valuesOf(ctx, queue, AllItems()), "5")
	must(queue.Claim(ctx, 1))
	wantEqual(t, "with IncludeRunning", cancel(true).Outcome, ItemInterrupted)
}

func TestAKeyRunsWithItsLatestValue(t *testing.T) {
	c, ctx, name := connect(t)
	queue, latest := NewQueue[int](c, name), DedupeLatest("k")
	first := must(queue.Push(ctx, 1, latest, Delay(time.Hour)))
	_, err := queue.Push(ctx, 2, latest, Delay(time.Hour), MaxDelay(time.Minute))
	wantEqual(t, "the code for a short MaxDelay", codeOf(err), "INVALID_PARAMETER")
	wantEqual(t, "a change", must(queue.Push(ctx, 2, latest)), first)
	running := must(queue.Claim(ctx, 1))[0]
	batch := []BatchItem[int]{{3, []PushOption{latest}}, {4, []PushOption{Delay(time.Hour)}}}
	must(queue.PushBatch(ctx, batch, MaxDelay(time.Hour)))
	check(running.Fail(ctx, errors.New("invalid")))
	wantEqual(t, "the items", fmt.Sprint(running.Value, " ", valuesOf(ctx, queue, AllItems())), "2 34")
}

func TestAPlainKeyTakesNoModeFromAnotherOption(t *testing.T) {
	c, ctx, name := connect(t)
	queue, plain := NewQueue[int](c, name), Dedupe("k", 0)
	must(queue.Push(ctx, 1, plain))
	must(queue.Push(ctx, 2, DedupeReplace("other"), plain))
	must(queue.PushBatch(ctx, []BatchItem[int]{{3, []PushOption{plain}}}, DedupeReplace("other")))
	_, err := queue.Push(ctx, 4, DedupeReplace(""))
	wantEqual(t, "the code for an empty key", codeOf(err), "INVALID_PARAMETER")
	wantEqual(t, "the items", valuesOf(ctx, queue, AllItems()), "1")
}

func TestAKeySelectsAtMostOneItem(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[int](c, name)
	must(queue.Push(ctx, 1, DedupeReplace("k")))
	other := must(queue.Push(ctx, 2))
	for _, item := range must(queue.Claim(ctx, 2)) {
		check(item.Fail(ctx, Permanent(errors.New("invalid"))))
	}
	_, err := queue.Purge(ctx, ItemByKey(""), "")
	wantEqual(t, "the code for an empty key", codeOf(err), "INVALID_PARAMETER")
	for _, s := range []Selection{ItemByKey("free"), ItemByKey("k").InGroup("g"), ItemByKey("k").WithIDs(other.ID)} {
		wantEqual(t, "changed", must(queue.Requeue(ctx, s))+must(queue.Purge(ctx, s, "")), 0)
	}
	wantEqual(t, "listed", valuesOf(ctx, queue, ItemByKey("k")), "1")
	wantEqual(t, "requeued", must(queue.Requeue(ctx, ItemByKey("k"))), 1)
	must(queue.Push(ctx, 3, DedupeReplace("k"), Delay(time.Hour)))
	wantEqual(t, "delivered early", must(queue.Requeue(ctx, ItemByKey("k"))), 1)
	wantEqual(t, "purged", must(queue.Purge(ctx, ItemByKey("k"), "")), 1)
	wantEqual(t, "the rest", valuesOf(ctx, queue, DeadItems()), "2")
}

func TestPrioritiesAndExpiryAreTurnedOnAndOff(t *testing.T) {
	c, ctx, name := connect(t)
	queue := NewQueue[int](c, name)
	defaults := must(queue.Inspect(ctx))
	wantEqual(t, "the levels of a plain queue", defaults.Priorities, nil)
	check(queue.Configure(ctx, PriorityLabel("level"), KeepDead(time.Hour)))
	must(queue.PushAll(ctx, []int{1, 2}, Labels(map[string]string{"level": "low"})))
	must(queue.Push(ctx, 3, Labels(map[string]string{"level": "HIGH"}), DedupeUntilFinished("k", 0)))
	info := must(queue.Inspect(ctx))
	levels := info.Priorities
	wantEqual(t, "the levels", fmt.Sprint(levels.High.Ready, levels.Normal.Ready, levels.Low.Ready), "1 0 2")
	wantEqual(t, "the label", info.Settings.PriorityLabel, "level")
	wantEqual(t, "the expiry", info.Settings.KeepDead, time.Hour)
	item, _, _ := queue.Find(ctx, "k")
	wantEqual(t, "the item's level", item.Priority, "high")
	var listed []string
	for item, err := range queue.Items(ctx, AllItems()) {
		check(err)
		listed = append(listed, item.Priority+":"+item.DedupeKey)
	}
	wantEqual(t, "the listing", fmt.Sprint(listed), "[low: low: high:k]")
	wantEqual(t, "the first claim", must(queue.Claim(ctx, 1))[0].Value, 3)
	check(queue.Configure(ctx, PriorityLabel(""), KeepDead(0)))
	wantEqual(t, "the settings", must(queue.Inspect(ctx)).Settings, defaults.Settings)
}
