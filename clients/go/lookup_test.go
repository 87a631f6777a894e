//go:build go1.25

package holdfast

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

type resolver = func(context.Context, string) ([]net.IPAddr, error)

func failingLookup(context.Context, string) ([]net.IPAddr, error) {
	return nil, &net.DNSError{Err: "server misbehaving", IsTemporary: true}
}

func hangingLookup(ctx context.Context, host string) ([]net.IPAddr, error) {
	sleep(ctx, 20*time.Second)
	return failingLookup(ctx, host)
}

func unknownName(context.Context, string) ([]net.IPAddr, error) {
	return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
}

// cutHolder returns a holder whose connection was cut after its resolver had been replaced.
func cutHolder(v *virtualCluster, after resolver) (*Client, *Held, *atomic.Value) {
	c := must(Connect(Options{Endpoints: []string{"all0"}, Dial: v.dial, Logger: quiet}))
	v.t.Cleanup(func() { c.Close() })
	var current atomic.Value
	current.Store(resolvingTo("127.0.0.10"))
	c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
		return current.Load().(resolver)(ctx, host)
	}
	held := must(c.Lock("a").Acquire(context.Background()))
	pass(2 * time.Second)
	current.Store(after)
	v.set(0, down)
	v.set(0, healthy)
	return c, held, &current
}

func (v *virtualCluster) dialCounts() (counts [3]int) {
	v.locked(func() { counts = v.dials })
	return counts
}

func TestFailureOfDNSDoesNotCostALock(t *testing.T) {
	for _, lookup := range []resolver{failingLookup, hangingLookup} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			_, held, current := cutHolder(v, lookup)
			pass(4 * time.Second)
			wantEqual(v.t, "the dials before the lease is in danger", v.dialCounts(), [3]int{1})
			pass(time.Minute)
			wantEqual(v.t, "the lock's error", held.Err(), nil)
			current.Store(resolvingTo("127.0.0.11"))
			pass(time.Minute)
			wantEqual(v.t, "the dials of the name's new address", v.dialCounts()[1], 1)
			wantEqual(v.t, "the lock's error", held.Err(), nil)
		})
	}
}

func TestSlowResolverLeadsToANodeThatHasMoved(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		slowly := func(address string) resolver {
			return func(ctx context.Context, host string) ([]net.IPAddr, error) {
				if !sleep(ctx, 1200*time.Millisecond) {
					return nil, ctx.Err()
				}
				return resolvingTo(address)(ctx, host)
			}
		}
		_, held, current := cutHolder(v, slowly("127.0.0.10"))
		v.set(0, down)
		pass(5500 * time.Millisecond)
		current.Store(slowly("127.0.0.11"))
		pass(time.Minute)
		wantEqual(v.t, "the lock's error", held.Err(), nil)
	})
}

func TestSlowResolverWithRotatingAddressesCausesOneMoreReconnect(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := must(Connect(Options{Endpoints: []string{"all0"}, Dial: v.dial, Logger: quiet, TTL: 5 * time.Second}))
		v.t.Cleanup(func() { c.Close() })
		var lookups atomic.Int32
		c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
			if !sleep(ctx, 700*time.Millisecond) {
				return nil, ctx.Err()
			}
			// A reconnect makes two lookups, of which the first is late and the second confirms.
			return resolvingTo([]string{"127.0.0.10", "127.0.0.11"}[lookups.Add(1)/2%2])(ctx, host)
		}
		held := must(c.Lock("a").Acquire(context.Background()))
		pass(2 * time.Second)
		v.set(0, down)
		v.set(0, healthy)
		pass(time.Minute)
		wantEqual(v.t, "the dials", v.dialCounts(), [3]int{2, 1})
		wantEqual(v.t, "the lock's error", held.Err(), nil)
	})
}

func TestEarlierAddressIsLeftOnlyIfAnAnswerLacksIt(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		_, held, current := cutHolder(v, failingLookup)
		pass(time.Minute)
		current.Store(resolvingTo("127.0.0.10"))
		pass(time.Minute)
		wantEqual(v.t, "the dials", v.dialCounts(), [3]int{2})

		current.Store(resolver(failingLookup))
		v.set(0, down)
		v.set(0, healthy)
		pass(time.Minute)
		wantEqual(v.t, "the lock's error", held.Err(), nil)
		current.Store(resolver(unknownName))
		pass(time.Minute)
		wantEqual(v.t, "whether the lock is lost", held.Err() != nil, true)
	})
}

func TestUnknownNameHasNoEarlierAddress(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		_, _, current := cutHolder(v, unknownName)
		pass(time.Second)
		current.Store(resolver(failingLookup))
		pass(time.Minute)
		wantEqual(v.t, "the dials", v.dialCounts(), [3]int{1})
	})
}

func TestEarlierAddressLeadsOnlyToTheLastCluster(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c, _, _ := cutHolder(v, failingLookup)
		c.locked(c.closed, func() { c.link.cluster = "earlier" })
		pass(time.Minute)
		wantEqual(v.t, "the dials", v.dialCounts(), [3]int{2})
		c.locked(c.closed, func() { wantEqual(v.t, "the cluster", c.link.cluster, "earlier") })
	})
}

func TestRejectionAtAnEarlierAddressIsNotPermanent(t *testing.T) {
	a := &attempt{s: &search{c: &Client{link: link{suspects: map[string]bool{}}}}, address: "a"}
	var rejected *refusal
	err := a.checkEarlierAddress(nil, &refusal{"UNAVAILABLE", "HTTP 404"})
	wantEqual(t, "whether the failure is permanent", errors.As(err, &rejected), false)
	wantEqual(t, "whether the address is suspect", a.s.c.link.suspects["a"], true)
}
