package holdfast

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func awaitValue(t *testing.T, m *LiveMap, name, want string) {
	t.Helper()
	eventually(t, name+" has its value", func() bool {
		record, _ := m.Get(name)
		return string(record.Value) == want
	})
}

func TestLiveMapShowsWholeTransactions(t *testing.T) {
	c, ctx, name := connect(t)
	m := must(c.KV.Live(ctx, name+"/"))
	const last = 100
	writer := background(func() error {
		for i := 0; i <= last; i++ {
			value := []byte(fmt.Sprint(i))
			steps := []Step{PutStep(name+"/a", value), PutStep(name+"/\xff", value)}
			must(c.KV.Txn(ctx, Txn{Then: steps}))
		}
		return nil
	})
	for records, err := range m.Observe(ctx) {
		check(err)
		a := string(records["a"].Value)
		if wantEqual(t, "the second value", string(records["\xff"].Value), a); a == fmt.Sprint(last) {
			break
		}
	}
	check(receive(t, writer))
	check(m.Err())
	records, revision := m.Snapshot()
	wantEqual(t, "whether the revision is current", revision >= records["a"].ModRevision, true)
	clear(records)
	awaitValue(t, m, "a", fmt.Sprint(last))
}

func TestLiveMapReadsSeveralPagesOfLargeValues(t *testing.T) {
	c, ctx, name := connect(t)
	value := []byte(strings.Repeat("x", 20<<10))
	for batch := range 10 {
		var steps []Step
		for i := range 50 {
			steps = append(steps, PutStep(fmt.Sprint(name, "/", batch, "-", i), value))
		}
		must(c.KV.Txn(ctx, Txn{Then: steps}))
	}
	records, _ := must(c.KV.Live(ctx, name+"/")).Snapshot()
	wantEqual(t, "the number of records", len(records), 500)
	wantEqual(t, "the length of the last value", len(records["9-49"].Value), len(value))
}

func TestSlowObserverSkipsToTheNewestContents(t *testing.T) {
	c, ctx, name := connect(t)
	m := must(c.KV.Live(ctx, name+"/"))
	var seen []string
	for records, err := range m.Observe(ctx) {
		check(err)
		if seen = append(seen, string(records["a"].Value)); len(seen) == 2 {
			break
		}
		for _, value := range []string{"1", "2", "3"} {
			must(c.KV.Put(ctx, name+"/a", []byte(value)))
			awaitValue(t, m, "a", value)
		}
	}
	wantEqual(t, "the values", strings.Join(seen, ","), ",3")
}

func TestLiveMapOutlivesItsContextUntilItIsClosed(t *testing.T) {
	c, ctx, name := connect(t)
	first, cancel := context.WithCancel(ctx)
	m, other := must(c.KV.Live(first, name+"/")), must(c.KV.Live(ctx, name+"/"))
	observe := func(ctx context.Context, m *LiveMap, during func()) (last error) {
		for _, last = range m.Observe(ctx) {
			during()
		}
		return last
	}
	wantError(t, observe(first, m, cancel), context.Canceled)
	must(c.KV.Put(ctx, name+"/a", []byte("1")))
	awaitValue(t, m, "a", "1")

	wantError(t, observe(ctx, m, m.Close), ErrClosed)
	wantEqual(t, "the number of watches", c.subscriptions.Load(), 1)
	must(c.KV.Put(ctx, name+"/a", []byte("2")))
	awaitValue(t, other, "a", "2")
	awaitValue(t, m, "a", "1")

	check(c.Close())
	wantError(t, other.Err(), ErrClosed)
	other.Close()
	_, err := c.KV.Live(ctx, name)
	wantError(t, err, ErrClosed)
}
