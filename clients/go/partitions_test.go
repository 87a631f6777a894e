package holdfast

import (
	"context"
	"encoding/json"
	"os"
	"testing"
	"time"
)

func TestAPartitionStaysHeldDuringItsHandOver(t *testing.T) {
	c, ctx, name := connect(t)
	set := c.Partitions(name, 1, Settle(time.Second))
	_, err := set.Inspect(ctx)
	wantError(t, err, ErrNotFound)

	working, stop := context.WithCancel(ctx)
	defer stop()
	check(set.Work(working, func(ctx context.Context, p *Partition) error {
		stop()
		<-ctx.Done()
		wantEqual(t, "the cause", context.Cause(ctx), ErrHandOver)
		info := must(set.Inspect(p.Context()))
		wantEqual(t, "the settling time", info.Settle, time.Second)
		wantEqual(t, "the held partitions", len(info.Workers[0].Held), 1)
		_, err := c.KV.Put(p.Context(), name+"-position", nil, HeldBy(p))
		return err
	}, WorkerTTL(time.Minute)))
	must(c.KV.Get(ctx, name+"-position"))
}

func TestPartitionsMatchThePublishedVectors(t *testing.T) {
	file, err := os.ReadFile("../conformance/partitions.json")
	if err != nil {
		t.Skip("the module is not inside the Holdfast repository")
	}
	var vectors []struct {
		Key              string
		Count, Partition int
	}
	if check(json.Unmarshal(file, &vectors)); len(vectors) == 0 {
		t.Fatal("there are no vectors")
	}
	for _, v := range vectors {
		if got := PartitionOf(v.Key, v.Count); got != v.Partition {
			t.Errorf("%+v: got %d", v, got)
		}
	}
}
