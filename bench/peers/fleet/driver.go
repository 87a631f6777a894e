// This program runs a share of a fleet of Go clients. Its first argument is "holdfast" or "etcd".
// Otherwise, it has the same arguments, input and output as bench/fleet/driver.ts.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	holdfast "holdfast/clients/go"
)

// A member is one client that holds a lock.
type member struct {
	lost <-chan struct{}
	// put retries until it succeeds or its context is done.
	put func(ctx context.Context, key string) error
}

func joinHoldfast(endpoints []string, ttl int, name string) member {
	client := must(holdfast.Connect(holdfast.Options{
		Endpoints: endpoints,
		TTL:       time.Duration(ttl) * time.Second,
		Logger:    slog.New(slog.DiscardHandler),
	}))
	held := must(client.Lock(name).Acquire(context.Background()))
	return member{held.Context().Done(), func(ctx context.Context, key string) error {
		_, err := client.KV.Put(ctx, key, []byte("1"))
		return err
	}}
}

func joinEtcd(endpoints []string, ttl int, name string) member {
	client := must(clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}))
	session := must(concurrency.NewSession(client, concurrency.WithTTL(ttl)))
	must(0, concurrency.NewMutex(session, name).Lock(context.Background()))
	return member{session.Done(), func(ctx context.Context, key string) error {
		for ctx.Err() == nil {
			if _, err := client.Put(ctx, key, "1"); err == nil {
				return nil
			}
			time.Sleep(100 * time.Millisecond)
		}
		return ctx.Err()
	}}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// each calls work for 0 to count-1, with at most atOnce calls in progress.
func each(count, atOnce int, work func(n int)) {
	var group sync.WaitGroup
	slots := make(chan struct{}, atOnce)
	for n := range count {
		slots <- struct{}{}
		group.Go(func() { work(n); <-slots })
	}
	group.Wait()
}

func main() {
	join := joinHoldfast
	if os.Args[1] == "etcd" {
		join = joinEtcd
	}
	endpoints := strings.Split(os.Args[2], ",")
	count, ttl := must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	members := make([]member, count)
	var lost atomic.Int64
	each(count, 100, func(n int) {
		members[n] = join(endpoints, ttl, fmt.Sprintf("fleet/%d/%d", os.Getpid(), n))
		go func() { <-members[n].lost; lost.Add(1) }()
	})
	fmt.Println(0)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() != "write" {
			// A collection slows down thousands of clients at once, which cannot happen to a real
			// fleet. The driver therefore collects its garbage only here, between the faults.
			debug.SetGCPercent(-1)
			runtime.GC()
			fmt.Println(lost.Load())
			continue
		}
		var failed atomic.Int64
		each(count, count, func(n int) {
			ctx, cancel := context.WithTimeout(context.Background(), 40*time.Second)
			defer cancel()
			if members[n].put(ctx, fmt.Sprintf("seen/%d/%d", os.Getpid(), n)) != nil {
				failed.Add(1)
			}
		})
		fmt.Println(failed.Load())
	}
}
