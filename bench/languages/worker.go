// The Go worker of `languages`. It does the same as worker.ts, and is built in the module of
// clients/go.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	holdfast "holdfast/clients/go"
)

func main() {
	ctx := context.Background()
	endpoints, path, lockName := strings.Split(os.Args[1], ","), os.Args[2], os.Args[3]
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		log.Fatal(err)
	}
	hf, err := holdfast.Connect(holdfast.Options{
		Endpoints: endpoints, TTL: time.Minute, Timeout: time.Minute, Owner: "go",
	})
	if err != nil {
		log.Fatal(err)
	}
	work := func(kind string, id, token int64, length time.Duration) error {
		fmt.Fprintln(file, "begin", kind, id, token, "go")
		time.Sleep(length)
		_, err := fmt.Fprintln(file, "end", kind, id, token, "go")
		return err
	}

	queue := holdfast.NewQueue[int64](hf, "items")
	go func() {
		log.Fatal(queue.Work(ctx, func(_ context.Context, item *holdfast.Item[int64]) error {
			return work("item", item.Value, item.Token(), 10*time.Millisecond)
		}))
	}()
	go func() {
		job := hf.Schedule("job", holdfast.Cron("* * * * * *", ""), holdfast.Overlap(holdfast.OverlapWait))
		log.Fatal(job.Work(ctx, func(_ context.Context, run *holdfast.Run) error {
			return work("run", run.ScheduledAt.UnixMilli(), run.Token(), 300*time.Millisecond)
		}))
	}()
	go func() {
		lead := func(_ context.Context, term *holdfast.Leadership) error {
			return work("term", term.Token(), term.Token(), 200*time.Millisecond)
		}
		for {
			if err := hf.Election("leader").Lead(ctx, "go", lead); err != nil {
				log.Fatal(err)
			}
		}
	}()
	for err == nil {
		err = hf.Lock(lockName).Run(ctx, func(ctx context.Context, held *holdfast.Held) error {
			if _, err := queue.Push(ctx, held.Token(), holdfast.Group("all")); err != nil {
				return err
			}
			return work("lock", held.Token(), held.Token(), 30*time.Millisecond)
		})
	}
	log.Fatal(err)
}
