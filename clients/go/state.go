package holdfast

import (
	"errors"
	"log/slog"
	"strings"
	"time"
)

// This file tells the caller why the client cannot reach a working cluster.

// startupGrace is the time that a node which starts together with its client needs to listen.
const startupGrace = time.Second

// A State says whether a client is connected to a working cluster.
type State string

const (
	StateConnecting State = "connecting" // The client has no connection, or no node responds.
	StateReady      State = "ready"      // The client's node is serving.
	StateNoQuorum   State = "no-quorum"  // The client's node has no quorum or makes no progress.
	StateClosed     State = "closed"     // The client was closed.
)

// State returns what the client knows about its connection, without sending a request. Watches and
// observers may be out of date in any state but [StateReady]. A client that has no call, stream or
// lease neither opens nor tests a connection; use [Client.Ready] to check the cluster then.
func (c *Client) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	// A mere doubt is not shown until an attempt to replace the connection has failed.
	stuck := c.link.search != nil && len(c.link.search.failed) > 0
	switch {
	case c.closed.Err() != nil:
		return StateClosed
	case c.link.conn == nil, stuck && c.link.doubt == silent:
		return StateConnecting
	case stuck, !c.policy.isServing:
		return StateNoQuorum
	}
	return StateReady
}

// recovered is called when the client is connected to a node that is serving.
func (c *Client) recovered() {
	clear(c.link.failures)
	if c.link.warned {
		c.link.warned = false
		c.log(slog.LevelInfo, "holdfast: connected", "endpoint", c.settings.Endpoints[c.link.last])
	}
}

// noteFailure records a failed or overdue attempt, and fails the open calls if waiting is pointless.
func (s *search) noteFailure(endpoint int, err error) {
	c := s.c
	// A refusal explains more than another address of the same name at which nothing listens.
	if s.failed[endpoint] = true; s.refusals[endpoint] == nil {
		c.link.failures[endpoint] = err
	}
	var r *refusal
	if errors.As(err, &r) && c.isFinal(r) {
		s.refusals[endpoint] = r
	}
	if len(s.failed) < len(c.settings.Endpoints) || s.untried() >= 0 {
		return
	}
	lasting := c.clock.now()-s.began >= startupGrace
	if lasting && !c.link.warned {
		c.link.warned = true
		c.log(slog.LevelWarn, "holdfast: "+c.outage())
	}
	var failure Error
	switch {
	case c.link.conn != nil:
		return
	case len(s.refusals) == len(s.failed) && (s.allOverdue() || s.hasOneAddress()):
		failure.Code = s.refusals[endpoint].code
		failure.Message = "no endpoint can be used: " + c.dialFailures()
	case lasting && c.settings.guessed && c.link.cluster == "" && !s.isLoggingIn():
		failure = *unavailable("", c.outage())
	default:
		return
	}
	for _, k := range c.calls.inOrder() {
		if !k.mayHaveEffect() && !k.is(persistent) {
			err := failure
			err.Op = k.op
			c.giveUp(k, &err)
		}
	}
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
	case c.link.conn == nil && c.link.search != nil && c.link.search.isLoggingIn():
		return "a node accepted the connection but has not verified the password yet; " +
			"it may be busy or have no quorum (increase the timeout, or use a token)"
	case len(c.link.failures) == 0:
		return "no node answered in time, possibly because most members are down " +
			"(see: holdfast status)"
	case c.link.conn != nil:
		return "no serving node was found (see: holdfast status): " + c.dialFailures()
	case c.settings.guessed && c.link.cluster == "":
		return "cannot connect to a node on this machine (" + c.dialFailures() + "); " +
			"set your cluster's URLs in HOLDFAST_ENDPOINTS or Options.Endpoints, " +
			`or start a test cluster with "holdfast dev"`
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
