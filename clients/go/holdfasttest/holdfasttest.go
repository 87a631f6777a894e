// Package holdfasttest starts a real Holdfast cluster for tests, and constructs locks, runs and
// items for unit tests.
//
//	func TestCharge(t *testing.T) {
//		cluster := holdfasttest.Start(t)
//		service := NewService(cluster.Client(t))
//		go service.Charge(ctx, "order/7")
//
//		cluster.BreakLock(t, "order/7") // The service must notice that it has lost the lock.
//	}
//
// A cluster consists of three node processes on free loopback ports, with their data in a temporary
// directory. It stops and removes its data even if the test binary panics, times out or is killed.
//
// # Unit tests
//
// [NewHeld], [NewLeadership], [NewRun] and [NewItem] return the arguments for a handler, with all of
// their methods working. They need no cluster, network or holdfast command. The [Stub] that comes
// with each value reports what the handler did, and can take the value away.
//
//	item, stub := holdfasttest.NewItem(t, Order{Product: "paper"})
//	stub.Break()
//	err := ship(item.Context(), item) // The handler must notice that it has lost the item.
//
// # Parallel tests
//
// The package changes neither the environment nor any other global state, and the methods of a
// [Cluster] are safe for concurrent use. Starting a cluster takes a few seconds of CPU time, so tests
// that use different names can share one, which TestMain starts with [New]. A test that kills the
// leader delays the requests of all tests that share its cluster.
//
// # The holdfast command
//
// The cluster is run by "holdfast dev". The package uses the first of these:
//
//  1. The command in the variable HOLDFAST_COMMAND, such as "/opt/bin/holdfast". Quote words that
//     contain spaces.
//  2. node_modules/.bin/holdfast in or above the working directory.
//  3. holdfast on the PATH.
//  4. node_modules/.bin/holdfast in the clone of Holdfast that a replace directive points to.
package holdfasttest

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/internal/devcluster"
)

// maxWait limits each wait for the cluster. It is long enough for a heavily loaded machine.
const maxWait = time.Minute

// A Cluster is a running three-node cluster.
type Cluster struct {
	// Endpoints lists the client URLs of the nodes.
	Endpoints []string

	dev     *devcluster.Cluster
	closing sync.Once
	killing sync.Mutex // keeps concurrent tests from killing a majority of the nodes
}

// Start starts an empty cluster, which stops when the test and its subtests have finished. If that
// is not possible, Start fails the test with a message that says what to install.
func Start(t testing.TB) *Cluster {
	t.Helper()
	c, err := New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if c.Close(); t.Failed() && c.dev.Log() != "" {
			t.Logf("holdfast dev reported:\n%s", c.dev.Log())
		}
	})
	return c
}

// New starts an empty cluster and waits until it serves requests. It is meant for TestMain. The
// caller should call [Cluster.Close].
func New() (*Cluster, error) {
	command, err := findCommand(searchPlaces())
	if err != nil {
		return nil, err
	}
	dev, err := devcluster.Start(command...)
	if err != nil {
		return nil, startError(err)
	}
	return &Cluster{Endpoints: dev.Endpoints, dev: dev}, nil
}

// Close stops the cluster and removes its data. Later calls have no effect.
func (c *Cluster) Close() { c.closing.Do(c.dev.Close) }

// Env returns the entry for [os/exec.Cmd.Env] that makes another program use the cluster.
func (c *Cluster) Env() string { return "HOLDFAST_ENDPOINTS=" + strings.Join(c.Endpoints, ",") }

// Client returns a new client of the cluster, which writes to the test's log and is closed when the
// test has finished. Use several clients to simulate several processes.
func (c *Cluster) Client(t testing.TB) *holdfast.Client {
	t.Helper()
	return c.ClientWith(t, holdfast.Options{})
}

// ClientWith is like [Cluster.Client] with the given options. It replaces their Endpoints.
func (c *Cluster) ClientWith(t testing.TB, options holdfast.Options) *holdfast.Client {
	t.Helper()
	options.Endpoints = c.Endpoints
	return connect(t, options)
}

func connect(t testing.TB, options holdfast.Options) *holdfast.Client {
	t.Helper()
	if options.Logger == nil {
		options.Logger = slog.New(slog.NewTextHandler(testLog{t}, nil))
	}
	hf, err := holdfast.Connect(options)
	if err != nil {
		t.Fatalf("holdfasttest: %v", err)
	}
	t.Cleanup(func() { hf.Close() })
	return hf
}

type testLog struct{ t testing.TB }

func (l testLog) Write(line []byte) (int, error) {
	l.t.Log(strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// KillLeader waits until all nodes are running, kills the leader's process, and returns without
// waiting for the election. The node restarts after a second. Holders keep their locks, and requests
// are only delayed.
func (c *Cluster) KillLeader(t testing.TB) {
	t.Helper()
	c.killing.Lock()
	defer c.killing.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	if err := c.dev.KillLeader(ctx); err != nil {
		t.Fatalf("holdfasttest: the leader could not be killed: %v", err)
	}
}

// BreakLock waits until the lock or election with the given name is held, and takes it from all of
// its holders at once. It fails the test if no client holds the lock within a minute.
//
// When BreakLock returns, the cluster rejects the former holders' [holdfast.HeldBy] writes, and the
// next waiter has the lock. The former holders' contexts are cancelled a moment later, with a
// [*holdfast.LostError] whose reason is [holdfast.Broken].
func (c *Cluster) BreakLock(t testing.TB, name string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	hf := c.Client(t)
	defer hf.Close()
	for {
		broken, err := breakHolders(ctx, hf, name)
		if err != nil {
			t.Fatalf("holdfasttest: no holder of %q could be broken: %v", name, err)
		}
		if broken {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// breakHolders reports false if the lock has no holder, or if its holders have just released it.
func breakHolders(ctx context.Context, hf *holdfast.Client, name string) (bool, error) {
	var lock struct{ Holders []struct{ Key string } }
	params := map[string]any{"name": name, "limit": 1000}
	if err := hf.Call(ctx, "lock.inspect", params, &lock); err != nil {
		return false, err
	}
	broken := false
	for _, holder := range lock.Holders {
		var result struct{ Broken bool }
		params := map[string]any{"key": holder.Key, "force": true, "by": "holdfasttest"}
		if err := hf.Call(ctx, "lock.break", params, &result); err != nil {
			return false, err
		}
		broken = broken || result.Broken
	}
	return broken, nil
}
