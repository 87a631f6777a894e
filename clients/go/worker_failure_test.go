//go:build go1.25

package holdfast

import (
	"context"
	"errors"
	"testing"
)

var errBroken = errors.New("the host is broken")

func failing[T any](contexts chan<- context.Context) func(context.Context, T) error {
	return func(ctx context.Context, _ T) error {
		contexts <- ctx
		return errBroken
	}
}

func TestFailedFunctionIsToldToStopBeforeItsHoldIsGivenUp(t *testing.T) {
	type contexts = chan context.Context
	for op, start := range map[string]func(*virtualNode, contexts){
		"lock.release":    func(n *virtualNode, c contexts) { go n.c.Lock("a").Run(n.ctx, failing[*Held](c)) },
		"election.resign": func(n *virtualNode, c contexts) { go n.c.Election("e").Lead(n.ctx, "", failing[*Leadership](c)) },
		"queue.nack":      func(n *virtualNode, c contexts) { n.consume(failing[*Item[int]](c)); n.grant(0) },
		"slot.finish":     func(n *virtualNode, c contexts) { n.run(0, failing[*Run](c)) },
		"":                func(n *virtualNode, c contexts) { n.own(failing[*Partition](c)) },
	} {
		atVirtualNode(t, op, func(n *virtualNode) {
			called := make(contexts, 10)
			start(n, called)
			pass(0)
			wantEqual(n.t, "the context's error before the response to "+op, receive(n.t, called).Err(), context.Canceled)
		})
	}
}

func TestFailuresReachAnErrorCallbackThatPanics(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		called := make(chan context.Context, 10)
		n.run(0, failing[*Run](called))
		n.own(failing[*Partition](called))
		n.consume(failing[*Item[int]](called))
		n.grant(0)
		wantEqual(n.t, "the number of errors", len(n.errors()), 3)
		for _, err := range n.errors() {
			wantError(n.t, err, errBroken)
		}
		wantEqual(n.t, "the number of logged panics", n.logged("a faulty callback"), 3)
		wantEqual(n.t, "the number of outcomes", n.count("slot.finish")+n.count("queue.nack"), 2)
		n.next("queue.claim")
	})
}
