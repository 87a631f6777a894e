package holdfast

import (
	"context"
	"fmt"
	"net"
	"time"
)

// An attempt is one handshake of a search.
type attempt struct {
	s        *search
	endpoint int
	address  string // the chosen address of the endpoint's name, if any
	stage    stage
	overdue  bool
	conn     *conn // nil until the welcome has arrived
	// unconfirmed is true if address is an earlier address, dialled in place of a lookup's result.
	unconfirmed bool
	// exposesToken is true if any server at the address would receive a token or password.
	exposesToken bool

	ctx    context.Context // done when the attempt is no longer pending
	cancel context.CancelFunc
	timer  *time.Timer
}

type stage uint8

const (
	authorizing stage = iota // The attempt is waiting for its token.
	resolving                // The attempt is waiting for the addresses of the name.
	dialled
	reached // The host has accepted the connection.
	opened  // The node has accepted the WebSocket.
)

func (c *Client) handshakeTime(endpoint int) time.Duration {
	return c.policy.handshake(c.settings.User != "" || isSecure(c.settings.Endpoints[endpoint]))
}

// lateness explains why the attempt has made no progress for d.
func (a *attempt) lateness(d time.Duration) error {
	what := "no response"
	switch a.stage {
	case authorizing:
		what = "no token was obtained"
	case resolving:
		what = "the name was not resolved"
	}
	return fmt.Errorf("%s within %v", what, d.Round(time.Millisecond))
}

func (a *attempt) isPending() bool { return a.ctx.Err() == nil }

func (a *attempt) isInUse() bool { return a.conn != nil && a.conn == a.s.c.link.conn }

func (a *attempt) start() {
	a.ctx, a.cancel = context.WithCancel(a.s.c.closed)
	a.begin(authorizing)
	a.s.c.spawn(a.run)
}

// begin starts the time limit again, because the node is not responsible for the time that a token
// or a lookup takes. An overdue attempt keeps waiting for those, because a new attempt would need
// just as long.
func (a *attempt) begin(step stage) {
	c := a.s.c
	within := c.handshakeTime(a.endpoint)
	a.stage, a.overdue = step, false
	stopTimer(&a.timer)
	var timer *time.Timer
	timer = c.after(a.ctx, within, func() {
		switch {
		case a.timer != timer: // The timer was stopped while it waited for the lock.
		case a.stage == dialled:
			a.s.fail(a, a.lateness(within))
		default:
			a.overdue = true
			a.timer = c.after(a.ctx, longestWait-within, func() { a.s.fail(a, a.lateness(longestWait)) })
			a.s.overdue(a, a.lateness(within))
		}
	})
	a.timer = timer
}

func (a *attempt) run() {
	c := a.s.c
	var cn *conn
	token, err := c.settings.authorization(a.ctx)
	if err == nil {
		a.exposesToken = token != "" && !c.settings.verifies(a.endpoint)
		cn, err = c.dialWith(a.ctx, a.endpoint, token, a.open)
	}
	if err == nil {
		a.advance(opened)
		err = c.greet(a.ctx, cn)
	}
	c.locked(a.ctx, func() {
		if a.unconfirmed {
			err = a.checkEarlierAddress(cn, err)
		}
		if err != nil {
			a.s.fail(a, err)
			return
		}
		cn.address = a.address
		a.conn, cn.attempt, cn = cn, a, nil
		c.startReader(a.conn)
		a.s.judge(a)
	})
	if cn != nil {
		cn.ws.CloseNow()
	}
}

// open connects to one address of the endpoint. TLS and the Host header still use the name.
func (a *attempt) open(ctx context.Context, network, address string) (net.Conn, error) {
	c := a.s.c
	if c.settings.lookup != nil {
		c.locked(a.ctx, func() { a.begin(resolving) })
		host, port, _ := net.SplitHostPort(address)
		resolved, replaced, err := a.resolve(ctx, host)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		if len(resolved) > 0 {
			c.locked(a.ctx, func() {
				a.address = c.addresses.choose(a.endpoint, resolved, a.s.busyAt(a.endpoint))
				address = net.JoinHostPort(a.address, port)
				if a.unconfirmed = replaced != nil; a.unconfirmed {
					c.spawn(func() { a.confirmAddress(host, replaced) })
				}
			})
		}
	}
	c.locked(a.ctx, func() {
		// The name may have further addresses, which must not wait until this attempt is overdue.
		if a.begin(dialled); a.s.dialling && a.s.timer == nil {
			a.s.dialAfter(a.s.gap())
		}
	})
	socket, err := c.settings.dialer(0)(ctx, network, address)
	if err == nil {
		a.advance(reached)
	}
	return socket, err
}

func (a *attempt) advance(to stage) {
	a.s.c.locked(a.ctx, func() {
		a.s.reached[a.address] = true
		if a.stage = to; a.s.dialling {
			a.s.dialAfter(a.s.gap())
		}
	})
}

// drop stops the attempt, and closes its connection unless the client has taken the connection.
func (a *attempt) drop() {
	a.cancel()
	a.timer.Stop()
	if a.conn != nil && a.conn.attempt == a {
		a.conn.attempt = nil
		a.s.c.hangUp(a.conn)
	}
}
