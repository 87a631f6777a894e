package holdfast

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/coder/websocket"
)

// renewalPause is the pause before a candidate retries a keep-alive that failed temporarily.
const renewalPause = 100 * time.Millisecond

// greet sends the hello and reads the welcome. A keep-alive in the same frame renews the leases
// within the first round trip.
func (c *Client) greet(ctx context.Context, cn *conn) error {
	hello := fields{"v": 1, "client": c.id}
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
	if err := cn.ws.Write(ctx, websocket.MessageText, append(frame, ']')); err != nil {
		return err
	}
	return c.readHandshake(ctx, cn)
}

// readHandshake reads one frame from a connection that is not in use yet, and further frames until
// the welcome has arrived. It ignores events, because the client checks all of its grants when it
// adopts a connection.
func (c *Client) readHandshake(ctx context.Context, cn *conn) error {
	var renewal *message
	for more := true; more; more = cn.welcome == nil {
		messages, _, err := cn.read(ctx)
		if err != nil {
			return err
		}
		for _, m := range messages {
			switch {
			case m.Welcome != nil:
				cn.welcome = m.Welcome
			case m.ID == 0 && m.Error != nil:
				return errors.New(m.Error.Message)
			case cn.renewal != nil && m.ID == cn.renewal.id:
				renewal = &m
			}
		}
	}
	if renewal == nil {
		return nil
	}
	k := cn.renewal
	cn.renewal, cn.renewalErr = nil, renewal.Error
	c.mu.Lock()
	defer c.mu.Unlock()
	// The response of another cluster says nothing about the client's leases.
	if renewal.OK != nil && cn.welcome.ClusterID == c.link.cluster {
		k.then(renewal.OK, nil)
	}
	return nil
}

// needsProof reports whether the client has a connection that may still renew a valid lease.
func (c *Client) needsProof() bool { return c.link.conn != nil && c.leaseTimeLeft() < never }

// awaitRenewal waits until cn has answered a keep-alive. A welcome alone does not prove that cn is
// better than a suspect connection, because its node may be just as slow or have no quorum.
func (c *Client) awaitRenewal(ctx context.Context, cn *conn) error {
	for {
		for cn.renewal != nil {
			if err := c.readHandshake(ctx, cn); err != nil {
				return err
			}
		}
		// A permanent error, such as an expired token, is handled once the connection is in use.
		if cn.renewalErr == nil || !isTransient(cn.renewalErr.Code) {
			return nil
		}
		c.mu.Lock()
		pause := c.patience.pace(renewalPause)
		c.mu.Unlock()
		if !sleep(ctx, pause) {
			return errors.New(cn.renewalErr.Message)
		}
		c.mu.Lock()
		if c.needsProof() {
			cn.renewal = c.newRenewal()
		}
		c.mu.Unlock()
		if cn.renewal == nil {
			return nil
		}
		frame := append(appendRequest([]byte("["), cn.renewal, 0, 0), ']')
		if err := cn.ws.Write(ctx, websocket.MessageText, frame); err != nil {
			return err
		}
	}
}
