// This program runs a share of a fleet of Go clients. Its first argument is "holdfast" or "etcd".
// Otherwise, it has the same arguments, input and output as bench/fleet/driver.ts.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	holdfast "holdfast/clients/go"
)

const (
	joinsAtOnce  = 100
	writesAtOnce = 25
	retryDelay   = 100 * time.Millisecond
	writeTimeout = 40 * time.Second
)

// A client is the part of a member that depends on the system.
type client struct {
	// acquire returns a channel that is closed when the lock is lost.
	acquire func() (<-chan struct{}, error)
	// put retries until it succeeds or its context is done.
	put func(ctx context.Context, key string) error
}

// A member is one client that holds a lock, and acquires it again after a loss.
type member struct {
	client
	host     host
	isSpared bool
}

var (
	// mu guards counts and each member's isSpared.
	mu     sync.Mutex
	counts = map[string]int{
		"holding": 0, "lost": 0, "spared": 0, "lostSpared": 0, "writing": 0, "failedWrites": 0,
		"dials": 0, "dialsSpared": 0,
	}
)

func add(name string, n int) {
	mu.Lock()
	defer mu.Unlock()
	counts[name] += n
}

// note counts an event for the whole fleet, and for the spared clients if m is among them.
func (m *member) note(name string) {
	mu.Lock()
	defer mu.Unlock()
	if counts[name]++; m.isSpared {
		counts[name+"Spared"]++
	}
}

func (m *member) dial(ctx context.Context, network, address string) (net.Conn, error) {
	m.note("dials")
	return m.host.dial(ctx, network, address)
}

func (m *member) hold(joined func()) {
	for {
		gone, err := m.acquire()
		if err != nil {
			time.Sleep(retryDelay)
			continue
		}
		add("holding", 1)
		joined()
		<-gone
		add("holding", -1)
		m.note("lost")
	}
}

func (m *member) write(key string) {
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	if m.put(ctx, key) != nil {
		add("failedWrites", 1)
	}
	add("writing", -1)
}

func (m *member) joinHoldfast(endpoints []string, ttl int, name string) {
	hf := must(holdfast.Connect(holdfast.Options{
		Endpoints: endpoints,
		TTL:       time.Duration(ttl) * time.Second,
		Logger:    slog.New(slog.DiscardHandler),
		Dial:      m.dial,
	}))
	m.client = client{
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
	}
}

func (m *member) joinEtcd(endpoints []string, ttl int, name string) {
	dialer := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return m.dial(ctx, "tcp", address)
	})
	etcd := must(clientv3.New(clientv3.Config{
		Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dialer},
	}))
	m.client = client{
		acquire: func() (<-chan struct{}, error) {
			session, err := concurrency.NewSession(etcd, concurrency.WithTTL(ttl))
			if err != nil {
				return nil, err
			}
			if err = concurrency.NewMutex(session, name).Lock(context.Background()); err != nil {
				session.Orphan()
				return nil, err
			}
			return session.Done(), nil
		},
		put: func(ctx context.Context, key string) error {
			for ctx.Err() == nil {
				if _, err := etcd.Put(ctx, key, "1"); err == nil {
					return nil
				}
				time.Sleep(retryDelay)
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

func spare(members []member, victimURL string) {
	_, victim, _ := strings.Cut(victimURL, "://")
	mu.Lock()
	defer mu.Unlock()
	counts["spared"] = 0
	for n := range members {
		m := &members[n]
		if m.isSpared = m.host.isOnlyConnectedElsewhere(victim); m.isSpared {
			counts["spared"]++
		}
	}
}

// writeAll yields regularly. Real clients have separate processes, so one client's write must not
// keep another client from reading its socket.
func writeAll(members []member) {
	for n := range members {
		go members[n].write(fmt.Sprintf("seen/%d/%d", os.Getpid(), n))
		if n%writesAtOnce == 0 {
			time.Sleep(time.Millisecond)
		}
	}
}

func main() {
	join := (*member).joinHoldfast
	if os.Args[1] == "etcd" {
		join = (*member).joinEtcd
	}
	endpoints := strings.Split(os.Args[2], ",")
	count, ttl := must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	members := make([]member, count)
	go func() {
		slots := make(chan struct{}, joinsAtOnce)
		for n := range members {
			slots <- struct{}{}
			m := &members[n]
			m.host.number = n
			join(m, endpoints, ttl, fmt.Sprintf("fleet/%d/%d", os.Getpid(), n))
			go m.hold(sync.OnceFunc(func() { <-slots }))
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "write":
			add("writing", count)
			go writeAll(members)
		case "spare":
			spare(members, words[2])
		case "collect":
			// A collection slows down thousands of clients at once, which cannot happen to a real
			// fleet. The next collection therefore waits for this command, or for GOMEMLIMIT.
			runtime.GC()
			debug.SetGCPercent(-1)
		}
		mu.Lock()
		line := must(json.Marshal(counts))
		mu.Unlock()
		fmt.Printf("%s\n", line)
	}
}
