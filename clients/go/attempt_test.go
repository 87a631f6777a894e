//go:build go1.25

package holdfast

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

func TestSlowLookupOrTokenDoesNotCountAgainstTheNode(t *testing.T) {
	for _, slow := range []struct{ token, lookup time.Duration }{{5 * time.Second, 0}, {0, 5 * time.Second}} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			c := v.client(0)
			c.settings.TokenFunc = func(ctx context.Context) (string, error) {
				sleep(ctx, slow.token)
				return "t", ctx.Err()
			}
			c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
				if !sleep(ctx, slow.lookup) {
					return nil, ctx.Err()
				}
				return resolvingTo("127.0.0.1"+host[4:])(ctx, host)
			}
			held, err := c.Lock("a").Acquire(context.Background())
			if err != nil {
				v.t.Fatal(err)
			}
			pass(2 * time.Second)
			v.set(0, down)
			v.set(0, healthy)
			pass(time.Minute)
			wantEqual(v.t, "the lock's error", held.Err(), nil)
		})
	}
}

func TestHangingTokenFunctionIsCalledAgain(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c, recoversAt := v.client(0), time.Now().Add(2*time.Second)
		var calls atomic.Int64
		c.settings.TokenFunc = func(ctx context.Context) (string, error) {
			if calls.Add(1); time.Now().Before(recoversAt) {
				<-ctx.Done()
			}
			return "t", ctx.Err()
		}
		wantEqual(v.t, "the result of Ready", c.Ready(context.Background()), nil)
		wantEqual(v.t, "the number of calls", calls.Load(), 4)
	})
}

func TestAttemptsDoNotPileUpBehindASlowLookup(t *testing.T) {
	inVirtualCluster(t, false, func(v *virtualCluster) {
		c := must(Connect(Options{Endpoints: []string{"all0"}, Dial: v.dial, Logger: quiet}))
		defer c.Close()
		var lookups atomic.Int64
		c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
			lookups.Add(1)
			if !sleep(ctx, 5*time.Second) {
				return nil, ctx.Err()
			}
			return resolvingTo("127.0.0.10")(ctx, host)
		}
		wantEqual(v.t, "the result of Ready", c.Ready(context.Background()), nil)
		wantEqual(v.t, "the number of lookups", lookups.Load(), 2)
	})
}
