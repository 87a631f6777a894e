package holdfast

import (
	"context"
	"net"
	"strings"
	"testing"
)

// The conformance scenarios cover lists of endpoints, but cannot give a name several addresses.
func TestAddressesOfANameBelongToSeparateClusters(t *testing.T) {
	for _, endpoints := range [][]string{{"all"}, {"first", "all"}} {
		first, second := newFakeNode(t), newFakeNode(t)
		second.script = func(r *request) bool {
			if r.Hello != nil {
				r.send(fields{"welcome": fields{"clusterId": "c2", "nodeId": "1", "leader": "1", "serving": true, "paceMs": 60_000}})
			}
			return r.Hello != nil
		}
		nodes := map[string]*fakeNode{"10.0.0.1:2379": first, "10.0.0.2:2379": second}
		dial := func(_ context.Context, network, address string) (net.Conn, error) {
			return net.Dial(network, nodes[address].Listener.Addr().String())
		}
		c := must(Connect(Options{
			Endpoints: endpoints, PreferredEndpoints: endpoints[:1], Dial: dial, Logger: quiet,
		}))
		defer c.Close()
		c.settings.lookup = func(ctx context.Context, host string) ([]net.IPAddr, error) {
			if host == "first" {
				return resolvingTo("10.0.0.1")(ctx, host)
			}
			return resolvingTo("10.0.0.1", "10.0.0.2")(ctx, host)
		}
		nodes["first:2379"] = first
		err := c.Call(context.Background(), "kv.put", fields{"key": "a", "value": "1"}, nil)
		wantEqual(t, "the error's code", codeOf(err), "SEPARATE_CLUSTERS")
		if want := "c2 (http://all:2379 via 10.0.0.2)"; !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %q, want it to contain %q", err, want)
		}
		wantEqual(t, "the writes", first.count("kv.put")+second.count("kv.put"), 0)
	}
}
