//go:build go1.25

package holdfast

import (
	"context"
	"testing"
	"time"
)

func (r *request) reject(code string) {
	r.send(fields{"id": r.ID, "error": fields{"code": code, "message": "as the test says"}})
}

// rejectAll makes the node reject every request with code, or serve requests again if code is "".
func (n *virtualNode) rejectAll(code string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.script = func(r *request) bool {
		if r.Op == "" || code == "" {
			return false
		}
		r.reject(code)
		return true
	}
}

func (n *virtualNode) cut() {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.reconnect("reset")
}

func TestAWaitGets30SecondsForEachRotation(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		n.c.settings.TokenFunc = func(context.Context) (string, error) { return "t", nil }
		n.hellos = make(chan fields, 1000)
		done := n.consume(hanging[*Item[int]](n.hang), WorkerTTL(2*time.Minute))
		rotate := func(lateBy time.Duration) {
			claim := n.next("queue.claim")
			n.rejectAll("NOT_AUTHENTICATED")
			claim.reject("NOT_AUTHENTICATED")
			pass(lateBy)
			n.rejectAll("")
			pass(45 * time.Second)
		}
		for range 2 {
			if rotate(29 * time.Second); len(done) > 0 {
				t.Fatalf("the worker has stopped: %v", <-done)
			}
		}
		// The wait fails at its first rejection after 30 s, which can follow a backoff of 8 s.
		rotate(39 * time.Second)
		if err := receive(t, done); codeOf(err) != "NOT_AUTHENTICATED" {
			t.Fatalf("Work returned %v", err)
		}
	})
}

func TestAStreamIsLoggedOnceForEachTimeThatItHasBeenRejectedForAMinute(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		expectAfter := func(d time.Duration, want int) {
			t.Helper()
			pass(d)
			if got := n.logged(`is still being retried" op=watch.start name=a `); got != want {
				t.Fatalf("the log has %d warnings, want %d", got, want)
			}
		}
		go func() {
			for range n.c.KV.Watch(n.ctx, "a") {
			}
		}()
		pass(time.Second)
		for earlier := range 2 {
			n.rejectAll("OVERLOADED")
			n.cut()
			pass(30 * time.Second)
			n.cut()
			expectAfter(29*time.Second, earlier)
			expectAfter(13*time.Second, earlier+1)
			expectAfter(2*time.Minute, earlier+1)
			n.rejectAll("")
			pass(11 * time.Second)
		}
	})
}
