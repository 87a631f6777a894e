package holdfast

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// This file holds back the first writes to a cluster, in case another endpoint belongs to a separate
// cluster. The rule is specified under "Endpoints of separate clusters" in
// docs/internals/client-rules.md.

const (
	surveyWait   = 500 * time.Millisecond // how long writes wait for a silent address
	surveyListen = 3 * time.Second        // how long a late answer still stops later writes
)

type surveyVerdict uint8

const (
	unsurveyed surveyVerdict = iota // Writes wait for a survey.
	oneCluster                      // Writes are sent.
	// Writes wait for a whole survey, so that a slow answer cannot pass for a repair.
	separateClusters
)

// A clusterCheck is what the client knows about its other endpoints, for the connected cluster.
type clusterCheck struct {
	verdict surveyVerdict
	survey  *survey // set from the start of a check until its result
	held    []*call
}

// interrupt stops the check. The next connection sends the held writes again.
func (check *clusterCheck) interrupt() {
	if check.survey != nil {
		check.survey.stop()
	}
	check.survey, check.held = nil, nil
}

func (check *clusterCheck) release(handle func(*call)) {
	held := check.held
	check.held = nil
	for _, k := range held {
		if k.state == unsent {
			handle(k)
		}
	}
}

// checksEndpoints reports whether k must wait for a check, which it then starts.
func (c *Client) checksEndpoints(k *call) bool {
	check := &c.link.check
	if check.verdict == oneCluster || !k.isWrite() {
		return false
	}
	// A holder must always be able to finish, and a retry must learn its outcome.
	if k.lease != nil && !k.is(undoable) || k.is(repeatable) || k.doubt {
		return false
	}
	if check.survey == nil {
		targets := c.surveyTargets()
		if len(targets) == 0 {
			check.verdict = oneCluster
			return false
		}
		c.startSurvey(targets)
	}
	check.held = append(check.held, k)
	return true
}

func (c *Client) startSurvey(targets []surveyTarget) {
	check, isLate := &c.link.check, false
	s := &survey{c: c, clusters: map[string][]string{}}
	s.ctx, s.stop = context.WithCancel(c.closed)
	review := func(isOver bool) {
		differs := len(s.clusters) > 1 || len(s.clusters) == 1 && s.clusters[c.link.cluster] == nil
		switch {
		case differs && (isOver || isLate):
			c.failHeldWrites(s)
		case !differs && (isOver || isLate && check.verdict == unsurveyed):
			if check.verdict = oneCluster; isOver {
				s.stop()
				check.survey = nil
			}
			check.release(c.enqueue)
		}
	}
	s.onAnswer = func() { review(s.pending == 0) }
	check.survey = s
	c.after(s.ctx, surveyWait, func() {
		isLate = true
		review(false)
	})
	c.after(s.ctx, surveyListen, func() { review(true) })
	for _, t := range targets {
		s.ask(t)
	}
}

// failHeldWrites fails the writes once a read has shown that the connected cluster has a leader too.
// Otherwise the read stays open, so that the client leaves the node, as it must after a takeover.
func (c *Client) failHeldWrites(s *survey) {
	check, cn := &c.link.check, c.link.conn
	check.verdict = separateClusters
	s.stop()
	own := surveyTarget{endpoint: cn.endpoint}
	if len(c.link.known[cn.endpoint]) > 1 {
		own.address = cn.address
	}
	s.clusters[c.link.cluster] = append(s.clusters[c.link.cluster], c.nodeAt(own))
	read := newCall("auth.whoami", nil, perConnection)
	read.then = func(json.RawMessage, *Error) *Error {
		// If the read has failed with its connection, no write is held any more.
		check.survey = nil
		check.release(func(k *call) { c.finish(k, nil, separateClustersError(k.op, s.clusters)) })
		return nil
	}
	c.start(read, never)
}

func separateClustersError(op string, clusters map[string][]string) *Error {
	var list []string
	for id, nodes := range clusters {
		list = append(list, id+" ("+strings.Join(slices.Sorted(slices.Values(nodes)), ", ")+")")
	}
	slices.Sort(list)
	return &Error{Op: op, Code: "SEPARATE_CLUSTERS", Message: "the endpoints belong to separate " +
		"clusters, whose locks do not exclude each other: " + strings.Join(list, ", ") +
		"; give all clients the endpoints of only one cluster, or check the nodes' --initial-cluster"}
}
