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
