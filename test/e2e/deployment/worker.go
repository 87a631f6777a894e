// This program does the same as worker.js, and is built in the module of clients/go.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	holdfast "holdfast/clients/go"
)

type event[T any] struct{ Step T }

func work[T any](hf *holdfast.Client, record *os.File) error {
	handle := func(_ context.Context, item *holdfast.Item[event[T]]) error {
		if any(item.Value.Step) == "hang" {
			select {}
		}
		_, err := fmt.Fprintln(record, item.Group, item.Value.Step)
		return err
	}
	queue := holdfast.NewQueue[event[T]](hf, "events")
	return queue.Work(context.Background(), handle, holdfast.WorkerTTL(3*time.Second))
}

func check(err error) {
	if err != nil && !errors.Is(err, holdfast.ErrClosed) {
		log.Fatal(err)
	}
}

func main() {
	record, err := os.OpenFile(os.Args[2], os.O_WRONLY|os.O_APPEND, 0)
	check(err)
	hf, err := holdfast.Connect(holdfast.Options{Timeout: time.Minute})
	check(err)
	defer hf.Close()
	terminated, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	context.AfterFunc(terminated, func() { hf.Close() })
	check(hf.Ready(terminated))
	fmt.Println("ready")
	if os.Args[1] == "old" {
		check(work[int](hf, record))
	} else {
		check(work[any](hf, record))
	}
}
