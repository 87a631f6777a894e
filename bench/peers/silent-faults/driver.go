// This program runs Go clients for bench/silent-faults, whose task.ts defines the input and output.
// Its argument is "holdfast" or "etcd", and selects the client library.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"
)

type task struct {
	ID                        int
	Kind, Name, Node          string
	Endpoints                 []string
	TTLMs, PauseMs, TimeoutMs int
}

type grant struct {
	lost    <-chan struct{}
	release func(context.Context) error
}

type client interface {
	lock(ctx context.Context, name string) (grant, error)
	put(ctx context.Context, key string) error
	watch(key string, changed func()) error
	// working is called once the client has opened the streams that its task needs.
	working()
}

// unblocked is closed when the "block" tasks must release their locks.
var unblocked = make(chan struct{})

func milliseconds(count int) time.Duration { return time.Duration(count) * time.Millisecond }

func (t task) report(event string) { fmt.Println(t.ID, event) }

// retry calls attempt, with the task's timeout, until it succeeds.
func (t task) retry(attempt func(context.Context) error) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), milliseconds(t.TimeoutMs))
		err := attempt(ctx)
		cancel()
		if err == nil {
			return
		}
		log.Println(t.Name, err)
		time.Sleep(milliseconds(t.PauseMs))
	}
}

func (t task) hold(c client) {
	var held grant
	t.retry(func(context.Context) (err error) {
		held, err = c.lock(context.Background(), t.Name)
		return err
	})
	t.report("ok")
	if t.Kind == "block" {
		<-unblocked
		t.retry(held.release)
		return
	}
	<-held.lost
	t.report("lost")
}

func (t task) step(ctx context.Context, c client) error {
	switch t.Kind {
	case "write":
		return c.put(ctx, t.Name)
	case "watch":
		return fmt.Errorf("the watch stopped: %v", c.watch(t.Name, func() { t.report("ok") }))
	default:
		held, err := c.lock(ctx, t.Name)
		if err != nil {
			return err
		}
		return held.release(ctx)
	}
}

func (t task) run(connect func(task) client) {
	c := connect(t)
	t.report("connected")
	time.AfterFunc(500*time.Millisecond, c.working)
	if t.Kind == "hold" || t.Kind == "wait" || t.Kind == "block" {
		t.hold(c)
		return
	}
	for {
		t.retry(func(ctx context.Context) error { return t.step(ctx, c) })
		t.report("ok")
		time.Sleep(milliseconds(t.PauseMs))
	}
}

func main() {
	connect := connectHoldfast
	if os.Args[1] == "etcd" {
		connect = connectEtcd
	}
	fmt.Println("ready")
	input := json.NewDecoder(os.Stdin)
	for {
		var t task
		if err := input.Decode(&t); err != nil {
			log.Fatal(err)
		}
		if t.Kind == "unblock" {
			close(unblocked)
		} else {
			go t.run(connect)
		}
	}
}
