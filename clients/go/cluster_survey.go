package holdfast

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/coder/websocket"
)

// noCluster is the ID that a node reports until it knows its cluster's ID.
const noCluster = "0000000000000000"

// A surveyTarget is an endpoint and one of its addresses, or "" for all of its addresses.
type surveyTarget struct {
	endpoint int
	address  string
}

// A survey asks the other addresses of the client's endpoints which cluster they belong to. Each
// address gets a hello without credentials, and the connection closes when the welcome arrives.
type survey struct {
	c        *Client
	ctx      context.Context // done when no further answer counts
	stop     context.CancelFunc
	onAnswer func() // called whenever an address has answered or failed
	pending  int
	clusters map[string][]string // the nodes that have a leader, by the ID of their cluster
}

// surveyTargets returns the addresses that are not known to belong to the connected cluster.
func (c *Client) surveyTargets() (targets []surveyTarget) {
	cn := c.link.conn
	known := []string{c.settings.Endpoints[cn.endpoint]}
	for _, linked := range cn.welcome.LinkedURLs {
		endpoint, _ := parseEndpoint(linked)
		known = append(known, endpoint)
	}
	for i, endpoint := range c.settings.Endpoints {
		if !slices.Contains(known, endpoint) {
			targets = append(targets, surveyTarget{endpoint: i})
		}
	}
	// The addresses of the other family are those of the same hosts, and are often unreachable.
	for _, address := range c.link.known[cn.endpoint] {
		if address != cn.address && strings.Contains(address, ":") == strings.Contains(cn.address, ":") {
			targets = append(targets, surveyTarget{cn.endpoint, address})
		}
	}
	return targets
}

// nodeAt names a node for a message.
func (c *Client) nodeAt(t surveyTarget) string {
	if t.address == "" {
		return c.settings.Endpoints[t.endpoint]
	}
	return c.settings.Endpoints[t.endpoint] + " via " + t.address
}

func (s *survey) ask(t surveyTarget) {
	s.pending++
	s.c.spawn(func() {
		var w *welcome
		var err error
		if t.address == "" {
			t.address, err = s.spread(t.endpoint)
		}
		if err == nil {
			w = s.welcomeAt(t)
		}
		s.c.locked(s.ctx, func() {
			s.pending--
			if w != nil && w.Leader != "" && w.Serving && w.ClusterID != noCluster {
				s.clusters[w.ClusterID] = append(s.clusters[w.ClusterID], s.c.nodeAt(t))
			}
			s.onAnswer()
		})
	})
}

// spread returns the first of an endpoint's several addresses, and asks the others. It returns ""
// if there is no choice. The caller must not hold the lock.
func (s *survey) spread(endpoint int) (string, error) {
	parsed, err := url.Parse(s.c.settings.Endpoints[endpoint])
	if err != nil || s.c.settings.lookup == nil {
		return "", err
	}
	found, err := s.c.settings.lookup(s.ctx, parsed.Hostname())
	if len(found) < 2 {
		return "", err
	}
	s.c.locked(s.ctx, func() {
		for _, ip := range found[1:] {
			s.ask(surveyTarget{endpoint, ip.String()})
		}
	})
	return found[0].String(), nil
}

// welcomeAt returns nil if the address sends no welcome.
func (s *survey) welcomeAt(t surveyTarget) *welcome {
	open := func(ctx context.Context, network, address string) (net.Conn, error) {
		if _, port, _ := net.SplitHostPort(address); t.address != "" {
			address = net.JoinHostPort(t.address, port)
		}
		return s.c.settings.dialer(0)(ctx, network, address)
	}
	cn, err := s.c.dialWith(s.ctx, t.endpoint, "", open)
	if err != nil {
		return nil
	}
	defer cn.ws.CloseNow()
	if cn.ws.Write(s.ctx, websocket.MessageText, []byte(`[{"hello":{"v":1}}]`)) != nil {
		return nil
	}
	if messages, _, _ := cn.read(s.ctx); len(messages) > 0 {
		return messages[0].Welcome
	}
	return nil
}
