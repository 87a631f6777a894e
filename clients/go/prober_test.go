//go:build go1.25

package holdfast

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// watcher returns a client at the first node, whose watch has just started.
func (v *virtualCluster) watcher() *Client { return watching(v.client(0)) }

func watching(c *Client) *Client {
	go func() {
		for range c.KV.Watch(context.Background(), "a") {
		}
	}()
	pass(0)
	return c
}

func TestHolderWhoseKeepAlivesAreAnsweredSendsNoProbes(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		v.holder()
		pass(time.Minute)
		wantEqual(v.t, "the number of probes", len(v.probes), 0)
	})
}

func TestWaitingClientProbesHalfAsOftenAndFollowsThePace(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		began := time.Now()
		v.watcher()
		pass(3500 * time.Millisecond)
		v.locked(func() { v.paceMs = 3000 })
		pass(7 * time.Second)
		var times []time.Duration
		for _, at := range v.probes {
			times = append(times, at.Sub(began))
		}
		wantEqual(v.t, "the list of probes", fmt.Sprint(times), "[500ms 1s 1.5s 2s 3s 4s 10s]")
	})
}

func TestLateResponseDoesNotMakeAClientDial(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		v.set(0, writeless)
		c := v.client(0)
		go keepWriting(c)
		pass(time.Minute)
		v.expectDials(1)
		wantEqual(v.t, "the state", c.State(), StateReady)
	})
}

func TestClientWithShortTimeoutsLeavesASilentNode(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := v.client(0)
		check(c.Ready(context.Background()))
		v.set(0, vanished)
		for range 4 {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			c.Ready(ctx)
			cancel()
			pass(250 * time.Millisecond)
		}
		wantEqual(v.t, "the number of old connections", v.open()[0], 0)
	})
}

func TestClientLeavesANodeThatIsNotServingButAnswersReads(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := v.client(0)
		check(c.Ready(context.Background()))
		v.set(0, isolated)
		go keepWriting(c)
		for range 6 {
			check(c.Ready(context.Background()))
			pass(100 * time.Millisecond)
		}
		wantEqual(v.t, "the number of old connections", v.open()[0], 0)
	})
}

func TestWhileNoNodeIsServingAWatcherStaysBacksOffAndSaysSo(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c, warnings := v.client(0), make(warningRecorder, 100)
		c.settings.Logger = slog.New(warnings)
		watching(c)
		for node := range 3 {
			v.set(node, isolated)
		}
		pass(time.Minute)
		wantEqual(v.t, "the state", c.State(), StateNoQuorum)
		wantEqual(v.t, "the number of warnings", len(warnings), 1)
		if closed := v.connections[0][0].closed; closed || v.dials[1] >= 40 {
			t.Errorf("the dials are %v, and the first connection is closed: %v", v.dials, closed)
		}
		v.set(2, healthy)
		pass(4 * time.Second)
		v.expectOpen([3]int{0, 0, 1})
		wantEqual(v.t, "the state", c.State(), StateReady)
	})
}

// An infoRecorder also receives the records of recoveries.
type infoRecorder struct{ warningRecorder }

func (infoRecorder) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

func TestConnectionToANodeThatIsNotServingIsNoRecovery(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c, records := v.client(0), make(warningRecorder, 100)
		c.settings.Logger = slog.New(infoRecorder{records})
		watching(c)
		v.set(0, vanished)
		v.set(1, isolated)
		v.set(2, isolated)
		pass(time.Minute)
		wantEqual(v.t, "the number of records in the outage", len(records), 1)
		v.set(1, healthy)
		v.set(2, healthy)
		pass(4 * time.Second)
		wantEqual(v.t, "the number of records after the outage", len(records), 2)
	})
}

func TestSilentConnectionIsKeptForAWhileIfNoOtherNodeResponds(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := v.watcher()
		for node := range 3 {
			v.set(node, vanished)
		}
		pass(10 * time.Second)
		v.expectOpen([3]int{1, 0, 0})
		wantEqual(v.t, "the state", c.State(), StateConnecting)
		pass(2 * time.Second)
		v.expectOpen([3]int{})
	})
}

func TestConnectionThatRespondsBeforeItsReplacementStaysInUse(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		v.probeDelay = 700 * time.Millisecond
		v.set(1, overloaded)
		v.set(2, overloaded)
		v.watcher()
		pass(time.Minute)
		v.expectDials(2) // Later probes allow for the measured delay.
		v.expectOpen([3]int{1, 0, 0})
	})
}

func TestPausedClientDoesNotBlameItsNode(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		v.probeDelay = 510 * time.Millisecond
		c := v.watcher()
		pass(600 * time.Millisecond)
		c.clock.slept.Add(int64(3 * time.Second))
		pass(time.Second)
		v.expectDials(1)
	})
}

func TestWatcherLeavesADeadOrIsolatedNode(t *testing.T) {
	for _, state := range []nodeState{vanished, isolated} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			v.watcher()
			pass(10 * time.Second)
			v.expectDials(1)
			v.set(0, state)
			pass(3 * time.Second)
			v.expectDials(2)
			wantEqual(v.t, "the number of old connections", v.open()[0], 0)
		})
	}
}

func TestHolderBehindOneNameOrBalancerGetsPastTwoDeadNodes(t *testing.T) {
	for _, balanced := range []bool{false, true} {
		for _, state := range []nodeState{overloaded, vanished} {
			inVirtualCluster(t, false, func(v *virtualCluster) {
				var turn atomic.Int64
				dial := func(ctx context.Context, network, address string) (net.Conn, error) {
					if balanced {
						address = fmt.Sprintf("node%d:2379", (turn.Add(1)-1)%3)
					}
					return v.dial(ctx, network, address)
				}
				// Unless the client chooses an address, this name leads to the first node.
				c := must(Connect(Options{
					Endpoints: []string{"all0"}, TTL: 5 * time.Second, Dial: dial, Logger: quiet,
				}))
				defer c.Close()
				if !balanced {
					c.settings.lookup = resolvingTo("127.0.0.10", "127.0.0.11", "127.0.0.12")
					c.addresses[0] = []string{"127.0.0.10", "127.0.0.11", "127.0.0.12"}
				}
				held := must(c.Lock("a").Acquire(context.Background()))
				v.set(0, state)
				v.set(1, state)
				pass(10 * time.Second)
				wantEqual(v.t, "the lock's error", held.Err(), nil)
				v.expectOpen([3]int{0, 0, 1})
			})
		}
	}
}

func TestClientReturnsToItsPreferredEndpoint(t *testing.T) {
	t.Setenv("HOLDFAST_ENDPOINTS", "node0,node1,node2")
	t.Setenv("HOLDFAST_PREFERRED_ENDPOINTS", "http://node1:2379")
	must(newSettings(Options{Endpoints: []string{"node0"}})) // The variable does not apply.
	_, err := newSettings(Options{PreferredEndpoints: []string{"node3"}})
	wantEqual(t, "the code", codeOf(err), "INVALID_PARAMETER")

	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := must(Connect(Options{Dial: v.dial, Logger: quiet}))
		defer c.Close()
		v.set(1, down)
		check(c.Ready(context.Background()))
		v.set(1, healthy)
		for range 500 { // Even a busy client returns.
			check(c.Ready(context.Background()))
			pass(100 * time.Millisecond)
		}
		v.expectOpen([3]int{0, 1, 0})
	})
}

func TestHolderGetsPastTwoFrozenNodesIfTheBalancersNameHasADeadAddress(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		var turn atomic.Int64
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == "[::1]:2379" {
				return nil, net.ErrClosed
			}
			return v.dial(ctx, network, fmt.Sprintf("node%d:2379", (turn.Add(1)-1)%3))
		}
		c := must(Connect(Options{
			Endpoints: []string{"localhost"}, TTL: 5 * time.Second, Dial: dial, Logger: quiet,
		}))
		defer c.Close()
		c.settings.lookup = resolvingTo("::1", "127.0.0.1")
		held := must(c.Lock("a").Acquire(context.Background()))
		v.set(0, overloaded)
		v.set(1, overloaded)
		turn.Store(0)
		pass(10 * time.Second)
		wantEqual(v.t, "the lock's error", held.Err(), nil)
		v.expectOpen([3]int{0, 0, 1})
	})
}

func TestWhileNoNodeIsServingHandshakesAreAPaceApart(t *testing.T) {
	inVirtualCluster(t, true, func(v *virtualCluster) {
		for node := range 3 {
			v.set(node, isolated)
		}
		v.watcher()
		pass(4999 * time.Millisecond)
		v.expectDials(2)
		pass(time.Millisecond)
		v.expectDials(3)
	})
}
