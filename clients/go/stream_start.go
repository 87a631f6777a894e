package holdfast

import (
	"container/list"
	"encoding/json"
	"maps"
	"slices"
)

// This file holds back the writes that follow the start of a watch or an observer, until the
// subscription knows its starting revision. A node chooses that revision after a read barrier, and
// a later write could be applied first. A write waits only for the subscriptions that precede it,
// so new subscriptions cannot starve it, and writes are released in their order.

// With the backoff of a stream, the third read is rejected after about a second.
const maxRejectedReads = 3

// errRevisionRead finishes a rejected request, which must now be sent with a starting revision.
var errRevisionRead = &Error{Code: "OVERLOADED", Retryable: true}

// A streamStart is a subscription that does not know its revision. The client's lock guards it.
type streamStart struct {
	number        int64         // the place in the order of starts, beginning with 1
	element       *list.Element // nil once writes no longer wait
	fail          func(*Error)
	read          *call
	rejectedReads int
}

type startingStreams struct {
	count   int64     // the number of subscriptions so far
	waiting list.List // of *streamStart, oldest first
	// refused contains the starts for which the node keeps rejecting even the read of the revision.
	refused map[*streamStart]*Error
	held    []*call
}

func (t *startingStreams) add(fail func(*Error)) *streamStart {
	t.count++
	start := &streamStart{number: t.count, fail: fail}
	start.element = t.waiting.PushBack(start)
	return start
}

func (t *startingStreams) precedes(k *call) bool {
	oldest := t.waiting.Front()
	return oldest != nil && oldest.Value.(*streamStart).number <= k.streamsBefore
}

// forget removes a write whose caller has given up.
func (t *startingStreams) forget(k *call) {
	if k.isHeld {
		k.isHeld = false
		t.held = slices.DeleteFunc(t.held, func(other *call) bool { return other == k })
	}
}

// disconnected forgets the held writes, because the next connection submits every call again.
func (t *startingStreams) disconnected() {
	for _, k := range t.held {
		k.isHeld = false
	}
	t.held, t.refused = nil, nil
}

// waitsForStream reports whether k must wait. It is then sent later.
func (c *Client) waitsForStream(k *call) bool {
	t := &c.calls.starting
	if !t.precedes(k) || !k.isWrite() { // A keep-alive counts as a read.
		return false
	}
	k.isHeld, t.held = true, append(t.held, k)
	c.failRefused()
	return true
}

// failRefused fails the refused subscriptions that a write waits for. A node that is short of
// memory still accepts releases, and may have no room for a stream until it has received them.
func (c *Client) failRefused() {
	t := &c.calls.starting
	for start, err := range t.refused {
		if slices.ContainsFunc(t.held, func(k *call) bool { return k.streamsBefore >= start.number }) {
			start.fail(err)
			c.releaseWrites(start)
		}
	}
}

// releaseWrites is called when a subscription knows its revision or has stopped. start may be nil.
func (c *Client) releaseWrites(start *streamStart) {
	if start == nil || start.element == nil {
		return
	}
	t := &c.calls.starting
	wasOldest := t.waiting.Front() == start.element
	t.waiting.Remove(start.element)
	start.element = nil
	delete(t.refused, start)
	if !wasOldest {
		return
	}
	var free []*call
	t.held = slices.DeleteFunc(t.held, func(k *call) bool {
		if k.isHeld = t.precedes(k); !k.isHeld {
			free = append(free, k)
		}
		return !k.isHeld
	})
	for _, k := range free {
		if k.state == unsent {
			c.sendInOrder(k)
		}
	}
}

func isNoRoom(err *Error) bool { return err.Code == "OVERLOADED" || err.Code == "TOO_MANY_REQUESTS" }

// startRejected reads the current revision if the node has no room for the stream that k starts.
// Each rejection causes at most one read, so the reads share the backoff of the stream.
func (c *Client) startRejected(sub *subscription, k *call, err *Error) {
	t, start := &c.calls.starting, sub.start
	if start == nil || start.element == nil {
		return
	}
	if t.waiting.Front() == start.element {
		for _, held := range t.held {
			held.lastFailure = err // The write's timeout then names the cause.
		}
	}
	if !isNoRoom(err) || start.read != nil && start.read.state != finished {
		return
	}
	read := newRevisionRead(sub)
	read.onRetry = func(err *Error) { c.finish(read, nil, err) }
	read.then = func(result json.RawMessage, err *Error) *Error {
		switch {
		case start.element == nil:
		case err == nil:
			c.startAfterRead(sub, k, result)
		case isNoRoom(err):
			if start.rejectedReads++; start.rejectedReads >= maxRejectedReads {
				if t.refused == nil {
					t.refused = map[*streamStart]*Error{}
				}
				t.refused[start] = err
				c.failRefused()
			}
		}
		return nil
	}
	start.read = read
	c.start(read, never)
}

// newRevisionRead returns a linearizable read that needs the same permission as the stream.
func newRevisionRead(sub *subscription) *call {
	if sub.op == "election.observe" {
		return newCall("election.leader", sub.params, perConnection)
	}
	params := maps.Clone(sub.params)
	delete(params, "prev")
	params["countOnly"] = true
	return newCall("kv.range", params, perConnection)
}

// startAfterRead makes sub continue after the revision of a read.
func (c *Client) startAfterRead(sub *subscription, k *call, result json.RawMessage) {
	var first message
	// A retry without from that is already on its way would start at a later revision.
	if k.state == inFlight || k.state == finished || decode(k.op, result, &first) != nil {
		return
	}
	sub.next, sub.reached, sub.cluster = first.Revision+1, first.Revision, c.link.cluster
	sub.first, sub.attempts = &first, k.attempts
	c.finish(k, nil, errRevisionRead)
	c.releaseWrites(sub.start)
}
