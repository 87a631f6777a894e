package holdfast

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http/httptrace"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"
)

// This file finds a node, either because the client has no connection or because its connection is
// suspect.

const (
	welcomeWithin = 3 * time.Second
	// After a restart, the TLS handshakes and logins of all of a node's clients queue up.
	slowWelcomeWithin = 10 * time.Second

	// A host that is powered off never responds, so the next endpoint is eventually dialled in
	// parallel. A fleet that has lost a node waits longer, so as not to multiply its load.
	minDialGap        = 300 * time.Millisecond
	leaselessDialGap  = time.Second
	maxDialGap        = 3 * time.Second
	usualHandshakeGap = 1200 * time.Millisecond
	maxHandshakeGap   = 5 * time.Second

	firstDialPause = 50 * time.Millisecond
	maxDialPause   = 2 * time.Second
	renewalPause   = 100 * time.Millisecond
	// startupGrace is the time that a node which starts together with its client needs to listen.
	startupGrace = time.Second
)

// A search dials the endpoints one after another, and keeps retrying each, until the client adopts
// a connection or no longer needs one.
type search struct {
	c      *Client
	began  instant
	failed map[int]error // the latest failure of each endpoint in this search
}

func (c *Client) startSearch() {
	ctx, cancel := context.WithCancel(c.closed)
	c.link.stop = cancel
	s := &search{c: c, began: c.clock.now(), failed: map[int]error{}}
	order, gap := c.dialOrder(), c.dialGap()
	var pause time.Duration
	if rounds := c.link.shortLived / len(order); rounds > 0 && c.link.conn == nil {
		pause = backoff(rounds-1, firstDialPause, maxDialPause)
	}
	c.spawn(func() {
		sleep(ctx, pause)
		for _, endpoint := range order {
			if ctx.Err() != nil {
				return
			}
			next := time.NewTimer(gap)
			c.spawn(func() { s.keepTrying(ctx, endpoint, next) })
			select {
			case <-next.C:
			case <-ctx.Done():
			}
		}
	})
}

// dialOrder starts at the home endpoint. After a failure, it starts at a random other endpoint, and
// ends with the endpoint that failed.
func (c *Client) dialOrder() []int {
	order := rand.Perm(len(c.settings.Endpoints))
	endpoint, position := c.link.home, 0
	if c.link.last >= 0 {
		endpoint, position = c.link.last, len(order)-1
	}
	i := slices.Index(order, endpoint)
	order[i], order[position] = order[position], order[i]
	return order
}

func (c *Client) dialGap() time.Duration {
	switch left := c.leaseTimeLeft(); {
	case left < never:
		return min(max(left/4, minDialGap), maxDialGap)
	case c.link.last >= 0:
		return leaselessDialGap
	}
	return minDialGap
}

// handshakeGap replaces dialGap once a host has accepted the connection. That host is alive, and a
// further handshake would only add to the load of a cluster to which a whole fleet is connecting.
func (c *Client) handshakeGap() time.Duration {
	switch left := c.leaseTimeLeft(); {
	case c.link.conn != nil: // The search replaces a suspect connection, so time is short.
		return c.dialGap()
	case left < never:
		return min(max(left/2, minDialGap), maxHandshakeGap)
	case c.settings.User != "":
		return 3 * usualHandshakeGap
	}
	return usualHandshakeGap
}

// welcomeTimeout is the time limit for dialling an endpoint and receiving its welcome.
func (c *Client) welcomeTimeout(endpoint int) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.settings.User != "" || isSecure(c.settings.Endpoints[endpoint]) {
		return slowWelcomeWithin
	}
	// An abandoned handshake loses its place in the node's queue, so wait if the leases allow it.
	if left := c.leaseTimeLeft(); left < never {
		share := left / 2 // The same endpoint may have to be dialled again.
		if len(c.settings.Endpoints) > 1 {
			share = left * 3 / 4
		}
		return min(max(share, welcomeWithin), slowWelcomeWithin)
	}
	return welcomeWithin
}

// keepTrying dials one endpoint. The next endpoint is dialled in parallel when next fires.
func (s *search) keepTrying(ctx context.Context, endpoint int, next *time.Timer) {
	s.c.mu.Lock()
	gap := s.c.handshakeGap()
	s.c.mu.Unlock()
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectDone: func(_, _ string, err error) {
			if err == nil && next.Stop() {
				next.Reset(gap)
			}
		},
	})
	for failures := 0; ; failures++ {
		err := s.try(traced, endpoint)
		if err == nil || ctx.Err() != nil {
			return
		}
		next.Reset(0)
		s.c.mu.Lock()
		if ctx.Err() == nil {
			s.noteFailure(endpoint, err)
		}
		s.c.mu.Unlock()
		if !sleep(ctx, backoff(failures, firstDialPause, maxDialPause)) {
			return
		}
	}
}

// try makes one attempt on an endpoint. It returns nil if the client has adopted the connection.
func (s *search) try(searching context.Context, endpoint int) (err error) {
	c := s.c
	timeout := c.welcomeTimeout(endpoint)
	ctx, cancel := context.WithTimeout(searching, timeout)
	defer cancel()
	var cn *conn
	defer func() {
		if err != nil && cn != nil {
			cn.ws.CloseNow()
		}
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("no response within %v", timeout.Round(time.Millisecond))
		}
	}()
	if cn, err = c.dial(ctx, endpoint); err != nil {
		return err
	}
	if err := c.greet(ctx, cn); err != nil {
		return err
	}
	c.mu.Lock()
	replacing := c.link.conn != nil
	c.mu.Unlock()
	if replacing {
		if err := c.awaitRenewal(searching, cn); err != nil {
			return err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if searching.Err() != nil {
		return searching.Err()
	}
	if !c.listsAllLeases(cn) {
		return errors.New("a lease was granted during the handshake")
	}
	c.adopt(cn)
	return nil
}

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

// awaitRenewal waits until cn has answered a keep-alive. A welcome alone does not prove that cn is
// better than a suspect connection, because its node may be just as slow or have no quorum.
func (c *Client) awaitRenewal(ctx context.Context, cn *conn) error {
	ctx, cancel := context.WithTimeout(ctx, usualAnswerTime)
	defer cancel()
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
		if !sleep(ctx, renewalPause) {
			return errors.New(cn.renewalErr.Message)
		}
		c.mu.Lock()
		cn.renewal = c.newRenewal()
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

// noteFailure records a failed attempt, and fails the open calls if waiting is pointless.
func (s *search) noteFailure(endpoint int, err error) {
	c := s.c
	s.failed[endpoint] = err
	if c.link.conn != nil {
		return
	}
	c.link.failures = s.failed
	if len(s.failed) < len(c.settings.Endpoints) {
		return
	}
	lasting := c.clock.now()-s.began >= startupGrace
	if lasting && !c.link.warned {
		c.link.warned = true
		c.log(slog.LevelWarn, "holdfast: "+c.outage())
	}
	failure := s.refusedByAll()
	if failure == nil && lasting && c.settings.guessed && c.link.cluster == "" {
		failure = unavailable("", c.outage())
	}
	if failure != nil {
		for _, k := range c.calls.inOrder() {
			if !k.mayHaveEffect() && !k.is(persistent) {
				err := *failure
				err.Op = k.op
				c.giveUp(k, &err)
			}
		}
	}
	if !c.needsConnection() {
		c.stopSearch()
	}
}

// refusedByAll returns an error if every endpoint has rejected the client permanently.
func (s *search) refusedByAll() *Error {
	var r *refusal
	for _, err := range s.failed {
		if !errors.As(err, &r) || !s.c.isFinal(r) {
			return nil
		}
	}
	return &Error{Code: r.code, Message: "no endpoint can be used: " + s.c.dialFailures()}
}

func (c *Client) isFinal(r *refusal) bool {
	if r.code == "NOT_AUTHENTICATED" {
		return c.settings.TokenFunc == nil
	}
	// Endpoints that have worked are not wrong. A proxy may answer 404 while it has no route.
	return c.link.cluster == ""
}

// outage explains why requests are not being answered.
func (c *Client) outage() string {
	switch {
	case c.link.conn != nil || len(c.link.failures) == 0:
		return "no node answered in time, possibly because most members are down " +
			"(see: holdfast status)"
	case c.settings.guessed && c.link.cluster == "":
		return "no Holdfast node runs on this machine (" + c.dialFailures() + `); start one with ` +
			`"holdfast dev", or list your nodes in Options.Endpoints or HOLDFAST_ENDPOINTS`
	}
	return "no node can be reached: " + c.dialFailures()
}

func (c *Client) dialFailures() string {
	var parts []string
	for i, endpoint := range c.settings.Endpoints {
		if err := c.link.failures[i]; err != nil {
			parts = append(parts, endpoint+": "+err.Error())
		}
	}
	return strings.Join(parts, "; ")
}
