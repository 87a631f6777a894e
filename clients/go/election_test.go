//go:build go1.25

package holdfast

import (
	"context"
	"testing"
)

// On a real clock, a busy machine can time out the first request before it is sent.
func TestLeadWaitsForAnOutageAtItsStart(t *testing.T) {
	atVirtualNode(t, "lease.grant", func(n *virtualNode) {
		result := background(func() error { return n.c.Election("e").Lead(n.ctx, "", nil) })
		n.next("lease.grant") // This request times out.
		n.next("lease.grant")
		wantEqual(n.t, "the number of warnings", n.logged("the campaign failed and is retried"), 1)
		n.stop()
		wantError(n.t, receive(n.t, result), context.Canceled)
	})
}
