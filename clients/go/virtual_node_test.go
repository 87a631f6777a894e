//go:build go1.25

package holdfast

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A virtualNode is a fakeNode and its client, which run on a virtual clock.
type virtualNode struct {
	*fakeNode
	c    *Client
	ctx  context.Context // the context of Work
	stop context.CancelFunc
	// hang is closed at the end of the test.
	hang chan struct{}

	logMu    sync.Mutex
	log      strings.Builder
	reported []error
}

func atVirtualNode(t *testing.T, holding string, test func(*virtualNode)) {
	synctest.Test(t, func(t *testing.T) {
		n := &virtualNode{hang: make(chan struct{}), fakeNode: &fakeNode{
			t: t, held: make(chan *request, 1000), hellos: make(chan fields, 100),
			holding: map[string]bool{}, counts: map[string]int{},
		}}
		for _, op := range strings.Fields(holding + " queue.claim job.claim partition.observe") {
			n.holding[op] = true
		}
		listener := &virtualCluster{sockets: make(chan net.Conn, 100)}
		go http.Serve(listener, n.fakeNode)
		n.c = must(Connect(Options{
			Endpoints: []string{"node0"}, Dial: listener.dial, Logger: slog.New(slog.NewTextHandler(n, nil)),
		}))
		n.ctx, n.stop = context.WithCancel(context.Background())
		defer func() {
			close(n.hang)
			n.stop()
			n.c.Close()
			close(listener.sockets)
			pass(time.Minute)
		}()
		test(n)
	})
}

func (n *virtualNode) Write(record []byte) (int, error) {
	n.logMu.Lock()
	defer n.logMu.Unlock()
	return n.log.Write(record)
}

// logged returns how often the log contains text.
func (n *virtualNode) logged(text string) int {
	n.logMu.Lock()
	defer n.logMu.Unlock()
	return strings.Count(n.log.String(), text)
}

// onError records each error, and then panics.
func (n *virtualNode) onError() WorkOption {
	return OnError(func(err error) {
		n.logMu.Lock()
		defer n.logMu.Unlock()
		n.reported = append(n.reported, err)
		panic("a faulty callback")
	})
}

func (n *virtualNode) errors() []error {
	n.logMu.Lock()
	defer n.logMu.Unlock()
	return n.reported
}

// consume starts a queue's worker, whose margin is 6 seconds.
func (n *virtualNode) consume(handle func(context.Context, *Item[int]) error, options ...WorkOption) <-chan error {
	options = append(options, n.onError())
	return background(func() error { return NewQueue[int](n.c, "q").Work(n.ctx, handle, options...) })
}

// grant answers the next claim with item 7, and with a time limit unless maxRun is 0.
func (n *virtualNode) grant(maxRun time.Duration) *request {
	r := n.next("queue.claim")
	ok := fields{"items": []fields{{"id": 7, "token": 7, "attempt": 1, "value": "1"}}}
	if ms := millis(maxRun); ms > 0 {
		ok["deadline"] = fields{"reason": "overdue", "inMs": ms, "afterRequestMs": ms}
	}
	r.send(fields{"id": r.ID, "ok": ok})
	pass(0)
	return r
}

// loseItem ends the claim on item 7, which r has granted.
func (r *request) loseItem(reason string) {
	r.send(fields{"event": "itemLost", "lease": r.Params["lease"], "name": "q", "token": 7, "reason": reason})
}

// run starts a job's worker, whose margin is 3 seconds, and grants it a run with the key "k".
func (n *virtualNode) run(maxRun time.Duration, handle func(context.Context, *Run) error, options ...WorkOption) *request {
	go n.c.Schedule("j", Every(time.Hour)).Work(n.ctx, handle, append(options, n.onError())...)
	r := n.next("job.claim")
	n.mu.Lock()
	n.ignored = "job.claim" // The worker keeps a further claim waiting.
	n.mu.Unlock()
	r.send(fields{"id": r.ID, "ok": fields{"name": "j", "key": "k", "token": 7, "maxRunMs": millis(maxRun)}})
	pass(0)
	return r
}

// own starts a worker of partitions, whose margin is 3 seconds, and assigns partition 0 to it.
func (n *virtualNode) own(handle func(context.Context, *Partition) error, options ...WorkOption) {
	go n.c.Partitions("s", 1).Work(n.ctx, handle, append(options, n.onError())...)
	r := n.next("partition.observe")
	r.answer()
	r.send(fields{"id": r.ID, "event": "share", "joined": true, "partitions": []int{0}})
	pass(0)
}

// hanging returns a function that never consults its context.
func hanging[T any](until <-chan struct{}) func(context.Context, T) error {
	return func(context.Context, T) error {
		<-until
		return nil
	}
}
