//go:build go1.25

package holdfast

import (
	"context"
	"crypto/tls"
	"crypto/x509"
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

func delayed(delay time.Duration, lookup resolver) resolver {
	return func(ctx context.Context, host string) ([]net.IPAddr, error) {
		if !sleep(ctx, delay) {
			return nil, ctx.Err()
		}
		return lookup(ctx, host)
	}
}

// cutHolder returns a holder whose connection was cut after its resolver had been replaced.
func cutHolder(v *virtualCluster, after resolver) (*Client, *Held, *atomic.Value) {
	return cutHolderWith(v, Options{}, after)
}

func cutHolderWith(v *virtualCluster, o Options, after resolver) (*Client, *Held, *atomic.Value) {
	o.Endpoints, o.Dial, o.Logger = []string{"all0"}, v.dial, quiet
	c := must(Connect(o))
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
	for _, lookup := range []resolver{failingLookup, hangingLookup, unknownName, delayed(10*time.Second, unknownName)} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			_, held, current := cutHolder(v, lookup)
			pass(4 * time.Second)
			wantEqual(v.t, "the dials before the lease is in danger", v.dialCounts(), [3]int{1})
			pass(time.Minute)
			wantEqual(v.t, "the lock's error", held.Err(), nil)
			wantEqual(v.t, "the dials of the earlier address", v.dialCounts(), [3]int{2})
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
			return delayed(1200*time.Millisecond, resolvingTo(address))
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
			// The late answer of the reconnect lacks the first address.
			return resolvingTo([]string{"127.0.0.10", "127.0.0.11"}[(lookups.Add(1)-1)%2])(ctx, host)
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

func TestLateAnswerStopsTheAttemptsAtSilentEarlierAddresses(t *testing.T) {
	for _, state := range []nodeState{vanished, overloaded} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			c := must(Connect(Options{Endpoints: []string{"all0"}, Dial: v.dial, Logger: quiet, TTL: 5 * time.Second}))
			v.t.Cleanup(func() { c.Close() })
			var current atomic.Value
			current.Store(resolvingTo("127.0.0.10", "127.0.0.11"))
			c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
				return current.Load().(resolver)(ctx, host)
			}
			held := must(c.Lock("a").Acquire(context.Background()))
			pass(2 * time.Second)
			current.Store(delayed(time.Second, resolvingTo("127.0.0.12", "127.0.0.22")))
			v.set(0, state)
			v.set(1, state)
			pass(time.Minute)
			wantEqual(v.t, "the lock's error", held.Err(), nil)
		})
	}
}

func TestAnswerThatStopsAnAttemptServesTheNextAttempt(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		var answerAt time.Time
		var turn int
		// Concurrent lookups share one answer, as in net.Resolver.
		rotating := func(ctx context.Context, host string) ([]net.IPAddr, error) {
			var lookup resolver
			v.locked(func() {
				if time.Until(answerAt) <= 0 {
					answerAt, turn = time.Now().Add(500*time.Millisecond), turn+1
				}
				lookup = delayed(time.Until(answerAt), resolvingTo([]string{"127.0.0.10", "127.0.0.11"}[turn%2]))
			})
			return lookup(ctx, host)
		}
		_, held, _ := cutHolderWith(v, Options{TTL: 5 * time.Second}, rotating)
		v.set(0, vanished)
		pass(time.Minute)
		wantEqual(v.t, "the dials of the new address", v.dialCounts()[1], 1)
		wantEqual(v.t, "the lock's error", held.Err(), nil)
	})
}

func TestLookupIsRepeatedForAPendingAttempt(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		_, _, current := cutHolderWith(v, Options{TTL: time.Minute}, failingLookup)
		v.set(0, overloaded)
		v.set(1, down)
		pass(35 * time.Second)
		isClosed := func() (closed bool) {
			v.locked(func() { closed = v.connections[0][1].closed })
			return closed
		}
		wantEqual(v.t, "whether the handshake is closed during the outage", isClosed(), false)
		current.Store(resolvingTo("127.0.0.11"))
		pass(repeatLookupInterval)
		wantEqual(v.t, "whether the handshake is closed after the answer", isClosed(), true)
	})
}

func TestLookupIsNotRepeatedForAClosedConnection(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		var lookups atomic.Int32
		_, held, _ := cutHolder(v, func(ctx context.Context, host string) ([]net.IPAddr, error) {
			lookups.Add(1)
			return unknownName(ctx, host)
		})
		pass(time.Minute)
		v.set(0, down)
		pass(5 * time.Minute)
		wantEqual(v.t, "whether the lock is lost", held.Err() != nil, true)
		before := lookups.Load()
		pass(time.Minute)
		wantEqual(v.t, "the further lookups", lookups.Load()-before, 0)
	})
}

func TestExposedTokenLeavesAnEarlierAddressOnlyIfAnAnswerLacksIt(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		_, held, current := cutHolderWith(v, Options{Token: "t"}, failingLookup)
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

func TestUnknownNameEndsTheFallbackOnlyIfATokenIsExposed(t *testing.T) {
	returning := func(token string) func(context.Context) (string, error) {
		return func(context.Context) (string, error) { return token, nil }
	}
	unverified := &tls.Config{InsecureSkipVerify: true}
	byConnection, byCertificate := unverified.Clone(), unverified.Clone()
	byConnection.VerifyConnection = func(tls.ConnectionState) error { return nil }
	byCertificate.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return nil }
	for name, test := range map[string]struct {
		scheme    string
		options   Options
		isDialled bool
	}{
		"no credentials":               {"http", Options{}, true},
		"empty token":                  {"http", Options{TokenFunc: returning("\n")}, true},
		"token":                        {"http", Options{Token: "t"}, false},
		"token function":               {"http", Options{TokenFunc: returning("t")}, false},
		"password":                     {"http", Options{User: "u", Password: "p"}, false},
		"TLS for other endpoints":      {"http", Options{Token: "t", TLS: &tls.Config{}}, false},
		"TLS":                          {"https", Options{Token: "t"}, true},
		"configured TLS":               {"https", Options{Token: "t", TLS: &tls.Config{}}, true},
		"unverified TLS":               {"https", Options{Token: "t", TLS: unverified}, false},
		"TLS with a connection check":  {"https", Options{Token: "t", TLS: byConnection}, true},
		"TLS with a certificate check": {"https", Options{Token: "t", TLS: byCertificate}, true},
	} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			// The first endpoint grants the lock. The second endpoint only counts dials.
			o := test.options
			o.Endpoints = []string{"http://all0", test.scheme + "://all1"}
			o.PreferredEndpoints, o.Dial, o.Logger = o.Endpoints[:1], v.dial, quiet
			c := must(Connect(o))
			v.t.Cleanup(func() { c.Close() })
			c.link.known[1] = []string{"127.0.0.11"}
			c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
				if host == "all0" {
					return resolvingTo("127.0.0.10")(ctx, host)
				}
				return unknownName(ctx, host)
			}
			v.set(1, overloaded)
			must(c.Lock("a").Acquire(context.Background()))
			v.set(0, down)
			pass(time.Minute)
			wantEqual(v.t, name+": whether the earlier address is dialled", v.dialCounts()[1] > 0, test.isDialled)
		})
	}
}

func TestUnknownNameIsRememberedIfATokenIsExposed(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		_, _, current := cutHolderWith(v, Options{Token: "t"}, unknownName)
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
