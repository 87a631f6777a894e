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

// A client is the part of a member that depends on the system.
type client struct {
	// acquire returns a channel that is closed when the lock is lost.
	acquire func() (<-chan struct{}, error)
	// put retries until it succeeds or its context is done.
	put func(ctx context.Context, key string) error
	// node returns the ID of the node that the client is connected to. It is nil for etcd.
	node func() string
}

// A member is one client that holds a lock, and acquires it again after a loss.
type member struct {
	client
	// acquiring is locked while the member does not hold its lock.
	acquiring sync.Mutex
	isSpared  atomic.Bool
}

var lost, lostSpared atomic.Int64

func (m *member) hold() {
	for {
		gone, err := m.acquire()
		if err != nil {
			continue
		}
		m.acquiring.Unlock()
		<-gone
		m.acquiring.Lock()
		lost.Add(1)
		if m.isSpared.Load() {
			lostSpared.Add(1)
		}
	}
}

func (m *member) untilHolding() {
	m.acquiring.Lock()
	defer m.acquiring.Unlock()
}

func joinHoldfast(endpoints []string, ttl int, name string) client {
	hf := must(holdfast.Connect(holdfast.Options{
		Endpoints: endpoints,
		TTL:       time.Duration(ttl) * time.Second,
		Logger:    slog.New(slog.DiscardHandler),
	}))
	return client{
		acquire: func() (<-chan struct{}, error) {
			held, err := hf.Lock(name).Acquire(context.Background())
			if err != nil {
				return nil, err
			}
			return held.Context().Done(), nil
		},
		put: func(ctx context.Context, key string) error {
			_, err := hf.KV.Put(ctx, key, []byte("1"))
			return err
		},
		node: func() string {
			var status struct {
				NodeID string `json:"nodeId"`
			}
			must(0, hf.Call(context.Background(), "cluster.status", map[string]any{}, &status))
			return status.NodeID
		},
	}
}

func joinEtcd(endpoints []string, ttl int, name string) client {
	etcd := must(clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}))
	return client{
		acquire: func() (<-chan struct{}, error) {
			session, err := concurrency.NewSession(etcd, concurrency.WithTTL(ttl))
			if err == nil {
				if err = concurrency.NewMutex(session, name).Lock(context.Background()); err == nil {
					return session.Done(), nil
				}
				session.Orphan()
			}
			time.Sleep(100 * time.Millisecond)
			return nil, err
		},
		put: func(ctx context.Context, key string) error {
			for ctx.Err() == nil {
				if _, err := etcd.Put(ctx, key, "1"); err == nil {
					return nil
				}
				time.Sleep(100 * time.Millisecond)
			}
			return ctx.Err()
		},
	}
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

func answer(members []member, command, node string) int64 {
	var found atomic.Int64
	switch command {
	case "write":
		each(len(members), len(members), func(n int) {
			ctx, cancel := context.WithTimeout(context.Background(), 40*time.Second)
			defer cancel()
			if members[n].put(ctx, fmt.Sprintf("seen/%d/%d", os.Getpid(), n)) != nil {
				found.Add(1)
			}
		})
	case "hold":
		for n := range members {
			members[n].untilHolding()
		}
	case "spare":
		each(len(members), 25, func(n int) {
			isSpared := members[n].node() != node
			members[n].isSpared.Store(isSpared)
			if isSpared {
				found.Add(1)
			}
		})
	case "lost-spared":
		return lostSpared.Load()
	default:
		// A collection slows down thousands of clients at once, which cannot happen to a real
		// fleet. The driver therefore collects its garbage only here, between the faults.
		debug.SetGCPercent(-1)
		runtime.GC()
		return lost.Load()
	}
	return found.Load()
}

func main() {
	join := joinHoldfast
	if os.Args[1] == "etcd" {
		join = joinEtcd
	}
	endpoints := strings.Split(os.Args[2], ",")
	count, ttl := must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	members := make([]member, count)
	each(count, 100, func(n int) {
		one := &members[n]
		one.client = join(endpoints, ttl, fmt.Sprintf("fleet/%d/%d", os.Getpid(), n))
		one.acquiring.Lock()
		go one.hold()
		one.untilHolding()
	})
	fmt.Println(0)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		command, node, _ := strings.Cut(lines.Text(), " ")
		fmt.Println(answer(members, command, node))
	}
}
