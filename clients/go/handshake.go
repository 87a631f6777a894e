package holdfast

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/coder/websocket"
)

// greet sends the hello and reads the welcome. A keep-alive in the same frame renews the leases
// within the first round trip.
func (c *Client) greet(ctx context.Context, cn *conn) error {
	id, err := c.id()
	if err != nil {
		return err
	}
	hello := fields{"v": 1, "client": id}
	if cn.token != "" {
		hello["token"] = cn.token
	}
	c.mu.Lock()
	cn.leases = slices.Sorted(maps.Keys(c.leases))
	if cn.leases = cn.leases[:min(len(cn.leases), maxLeasesPerMessage)]; len(cn.leases) > 0 {
		hello["leases"] = cn.leases
	}
	cn.renewal = c.newRenewal()
	c.mu.Unlock()

	frame, err := appendFields([]byte("["), fields{"hello": hello})
	if err != nil {
		return err
	}
	if cn.renewal != nil {
		frame = appendRequest(append(frame, ','), cn.renewal, 0, 0)
	}
	greetedAt := c.clock.now()
	if err := cn.ws.Write(ctx, websocket.MessageText, append(frame, ']')); err != nil {
		return err
	}
	var messages []message
	for cn.welcome == nil {
		if messages, _, err = cn.read(ctx); err != nil {
			return err
		}
		for _, m := range messages {
			if m.Welcome != nil {
				cn.welcome = m.Welcome
			} else if m.ID == 0 && m.Error != nil {
				return errors.New(m.Error.Message)
			}
		}
	}
	if cn.welcome.PaceMs == 0 { // Such a node would close the connection at every probe.
		return errors.New("the node is too old for this client; upgrade the nodes first")
	}
	cn.roundTrip = c.clock.now() - greetedAt
	c.locked(c.closed, func() { c.takeRenewal(cn, messages) })
	return nil
}

// takeRenewal handles the response to the hello's keep-alive on a connection that is not in use
// yet. It ignores events, because the client checks all of its grants when it adopts a connection.
func (c *Client) takeRenewal(cn *conn, messages []message) {
	for _, m := range messages {
		if k := cn.renewal; k != nil && m.ID == k.id {
			cn.renewal, cn.renewalErr = nil, m.Error
			// The response of another cluster says nothing about the client's leases.
			if m.OK != nil && cn.welcome.ClusterID == c.link.cluster {
				k.then(m.OK, nil)
			}
		}
	}
}
