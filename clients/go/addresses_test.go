package holdfast

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
)

func resolvingTo(ips ...string) func(context.Context, string) ([]net.IPAddr, error) {
	return func(context.Context, string) (found []net.IPAddr, _ error) {
		for _, ip := range ips {
			found = append(found, net.IPAddr{IP: net.ParseIP(ip)})
		}
		return found, nil
	}
}

func TestNameWithADeadFirstAddressIsKeptForTLSAndHost(t *testing.T) {
	n, names := newUnstartedNode(t), make(chan string, 100)
	n.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		names <- r.TLS.ServerName + " " + r.Host
		n.ServeHTTP(w, r)
	})
	n.StartTLS()
	live := n.Listener.Addr().String()
	host := strings.Replace(live, "127.0.0.1", "example.com", 1) // the name in httptest's certificate
	c := newClient(t, Options{
		Endpoints: []string{host}, TLS: n.Client().Transport.(*http.Transport).TLSClientConfig,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == live {
				return net.Dial(network, address)
			}
			<-ctx.Done()
			return nil, ctx.Err()
		},
	})
	c.settings.lookup = resolvingTo("::1", "127.0.0.1")
	check(c.Ready(testContext(t)))
	wantEqual(t, "the pair of names", receive(t, names), "example.com "+host)
}
