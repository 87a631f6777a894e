//go:build go1.25

package holdfast

import "testing"

func TestAWatchStartsBeforeItsLoop(t *testing.T) {
	atGrantingNode(t, script{unanswered: "watch.start"}, func(n *grantingNode) {
		changes := n.c.KV.WatchKey(n.ctx, "a")
		written := make(chan error, 1)
		go func() { written <- n.c.Call(n.ctx, "kv.put", fields{"key": "a"}, nil) }()
		wantEqual(n.t, "the write was sent", n.last("kv.put") != nil, false)

		// The watch must start again although no loop is running, or the write would wait forever.
		n.reconnect()
		start := n.last("watch.start")
		start.send(fields{"id": start.ID, "ok": fields{"revision": 10}})
		wantEqual(n.t, "the error of the write", receive(n.t, written), nil)

		n.report(11, fields{"kind": "put", "key": "a", "value": "v"})
		for change, err := range changes {
			wantEqual(n.t, "the error of the watch", err, nil)
			wantEqual(n.t, "the key", change.Key, "a")
			break
		}
	})
}

func TestClosingTheClientFailsAWatchWhoseLoopHasNotBegun(t *testing.T) {
	atGrantingNode(t, script{}, func(n *grantingNode) {
		changes := n.c.KV.WatchKey(n.ctx, "a")
		n.report(1000, fields{"kind": "put", "key": "a", "value": "v"})
		n.c.Close()
		pass(0)
		var last error
		for _, last = range changes {
		}
		wantEqual(n.t, "the watch has failed", last != nil, true)
	})
}
