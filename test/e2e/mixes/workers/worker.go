// The Go client's worker, which is built in the module of clients/go. ../README.md describes the
// protocol.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	holdfast "holdfast/clients/go"
)

func step(ctx context.Context, hf *holdfast.Client, program, key, value string) error {
	put := func(ctx context.Context, holder holdfast.Holder) error {
		_, err := hf.KV.Put(ctx, "doc/"+key, []byte(value), holdfast.HeldBy(holder))
		return err
	}
	write := func(ctx context.Context, held *holdfast.Held) error { return put(ctx, held) }
	switch program {
	case "lock":
		return hf.Lock("lock-"+key).Run(ctx, write)
	case "nested":
		return hf.Lock("outer-"+key).Run(ctx, func(ctx context.Context, _ *holdfast.Held) error {
			return hf.Lock("inner").Run(ctx, write)
		})
	case "semaphore":
		return hf.Semaphore("pool", 3).Run(ctx, write)
	case "election":
		lead := func(ctx context.Context, term *holdfast.Leadership) error { return put(ctx, term) }
		return hf.Election("leader-"+key).Lead(ctx, value, lead)
	case "queue":
		_, err := holdfast.NewQueue[string](hf, "mails").Push(ctx, value, holdfast.Group(key))
		return err
	case "watch":
		revision, err := hf.KV.Put(ctx, "feed/"+key, []byte(value))
		if err != nil {
			return err
		}
		for _, err := range hf.KV.WatchKey(ctx, "feed/"+key, holdfast.From(revision)) {
			return err
		}
		return errors.New("the watch stopped before its first change")
	}
	panic("there is no program " + program)
}

func report(_ context.Context, item *holdfast.Item[string]) error {
	id, _, _ := strings.Cut(item.Value, " ")
	_, err := fmt.Println("event item/" + id)
	return err
}

func main() {
	ctx := context.Background()
	ttl, err := time.ParseDuration(os.Getenv("MIX_TTL_SECONDS") + "s")
	if err != nil {
		log.Fatal(err)
	}
	hf, err := holdfast.Connect(holdfast.Options{
		Endpoints: strings.Split(os.Args[1], ","),
		Owner:     os.Getenv("MIX_OWNER"),
		TTL:       ttl,
		Timeout:   ttl,
		Margin:    2 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	if slices.Contains(strings.Split(os.Getenv("MIX_PROGRAMS"), ","), "queue") {
		go func() {
			mails := holdfast.NewQueue[string](hf, "mails")
			err := mails.Work(ctx, report, holdfast.Concurrency(4), holdfast.WorkerTTL(ttl))
			log.Println("the queue's worker stopped:", err)
		}()
	}
	fmt.Println("ready")
	for {
		var id, program, key string
		var bytes int
		if _, err := fmt.Scanln(&id, &program, &key, &bytes); err != nil {
			break
		}
		go func() {
			if err := step(ctx, hf, program, key, id+" "+strings.Repeat("x", bytes)); err != nil {
				fmt.Println("failed", id, err)
			} else {
				fmt.Println("done", id)
			}
		}()
	}
	if err := hf.Close(); err != nil {
		log.Println(err)
	}
}
