// This program does the same as follower.js:
//
//	go -C clients/go run ../../examples/partitions/follower.go NAME
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	holdfast "holdfast/clients/go"
)

type follower struct{ hf *holdfast.Client }

func (f follower) follow(ctx context.Context, p *holdfast.Partition) error {
	key := fmt.Sprint("positions/", p.Index)
	var stored struct{ Position int }
	record, err := f.hf.KV.Get(ctx, key)
	if err == nil {
		err = json.Unmarshal(record.Value, &stored)
	}
	if err != nil && !errors.Is(err, holdfast.ErrNotFound) {
		return err
	}
	fmt.Println("feed", p.Index, "continues at", stored.Position)
	for position := stored.Position + 1; ; position++ {
		value := fmt.Appendf(nil, `{"position":%d,"token":%d}`, position, p.Token())
		// The cluster rejects this write if the partition has passed to another follower.
		if _, err := f.hf.KV.Put(ctx, key, value, holdfast.HeldBy(p)); err != nil {
			return err
		}
		select {
		case <-time.After(2 * time.Second): // Simulates waiting for the next entry.
		case <-ctx.Done():
			return nil
		}
	}
}

func main() {
	flag.Parse()
	hf, err := holdfast.Connect(holdfast.Options{Owner: flag.Arg(0), TTL: 5 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	feeds := hf.Partitions("feeds", 64, holdfast.Settle(time.Second))
	if err := feeds.Work(ctx, follower{hf}.follow); err != nil {
		log.Fatal(err)
	}
}
