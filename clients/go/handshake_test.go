package holdfast

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coder/websocket"
)

func TestKeepAliveResponseOfAnotherClusterIsIgnored(t *testing.T) {
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws := must(websocket.Accept(w, r, nil))
		defer ws.CloseNow()
		_, frame, err := ws.Read(context.Background())
		var requests []request
		check(json.Unmarshal(must(frame, err), &requests))
		keepAlive := requests[1]
		keepAlive.ws = ws
		ended := fields{"lease": keepAlive.Params["leases"].([]any)[0], "ended": fields{}}
		welcome := fields{"welcome": fields{"clusterId": "c2", "serving": true, "paceMs": 60_000}}
		response := fields{"id": keepAlive.ID, "ok": fields{"leases": []fields{ended}}}
		keepAlive.send(welcome, response)
		ws.Read(context.Background())
	}))
	t.Cleanup(stranger.Close)
	c, ctx := newFakeNode(t).client(), testContext(t)
	h := must(c.Lock("a").Acquire(ctx))

	// These are the first steps of a move, which is given up after the welcome.
	c.mu.Lock()
	c.settings.Endpoints = append(c.settings.Endpoints, stranger.URL)
	c.mu.Unlock()
	cn := must(c.dial(ctx, 1, c.settings.dialer(0)))
	check(c.greet(ctx, cn))
	cn.ws.CloseNow()
	if err := h.Err(); err != nil {
		t.Errorf("the lock was lost: %v", err)
	}
}
