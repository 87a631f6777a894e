//go:build unix && !aix

package holdfast

import (
	"testing"

	"github.com/coder/websocket"
)

// The test does the work of the writer and the reader itself, but late, as in a starved process.
func TestStarvedClientDoesNotBlameItsNode(t *testing.T) {
	c, ctx := newFakeNode(t).client(), testContext(t)
	cn := must(c.dial(ctx, 0, c.settings.dialer(0)))
	check(c.greet(ctx, cn))
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.disconnect()
	var now instant
	c.link.conn, c.link.last = cn, 0
	c.policy.connected(now, 0, true)
	c.policy.requested(now)
	verdict := func() doubt {
		for range 5 {
			now += defaultPace
			c.checkLink(now)
		}
		return c.link.doubt
	}
	wantEqual(t, "the doubt while the probe is unsent", verdict(), noDoubt)
	check(cn.ws.Write(ctx, websocket.MessageText, c.appendProbe(nil, now)))
	eventually(t, "the response has arrived", func() bool { return hasUnreadBytes(cn.socket) })
	wantEqual(t, "the doubt while the response is unread", verdict(), noDoubt)
	_, _, err := cn.ws.Read(ctx)
	check(err)
	wantEqual(t, "the doubt without a response", verdict(), silent)
}
