//go:build go1.25

package holdfast

import (
	"context"
	"testing"
	"time"
)

// closeBefore closes the client, lets the handler return a second later, and waits for Close.
func (n *virtualNode) closeBefore(finish chan struct{}) {
	closed := background(n.c.Close)
	pass(time.Second)
	close(finish)
	check(receive(n.t, closed))
}

func TestWorkThatFinishesDuringCloseIsRecorded(t *testing.T) {
	for _, isDraining := range []bool{false, true} {
		atVirtualNode(t, "", func(n *virtualNode) {
			n.c.settings.FinishOnClose = true
			finish := make(chan struct{})
			n.run(0, hanging[*Run](finish))
			n.consume(func(context.Context, *Item[int]) error {
				check(must(n.c.Lock("released").Acquire(context.Background())).Release())
				<-finish
				return nil
			})
			if n.grant(0); isDraining {
				n.stop()
			}
			n.closeBefore(finish)
			wantEqual(n.t, "the number of acknowledgements", n.count("queue.ack"), 1)
			wantEqual(n.t, "the number of finished runs", n.count("slot.finish"), 1)
		})
	}
}

func TestWorkThatCloseMayHaveCutShortIsGivenBack(t *testing.T) {
	for name, start := range map[string]func(*virtualNode, chan struct{}){
		"its own lock": func(n *virtualNode, _ chan struct{}) {
			n.consume(func(context.Context, *Item[int]) error {
				<-must(n.c.Lock("a").Acquire(context.Background())).Context().Done()
				return nil
			})
			n.grant(0)
		},
		"the lock of its worker": func(n *virtualNode, _ chan struct{}) {
			n.ctx = must(n.c.Lock("a").Acquire(n.ctx)).Context()
			n.consume(hanging[*Item[int]](n.ctx.Done()))
			n.grant(0)
		},
		"an older lock": func(n *virtualNode, _ chan struct{}) {
			n.consume(hanging[*Item[int]](must(n.c.Lock("a").Acquire(n.ctx)).Context().Done()))
			n.grant(0)
		},
		"the end of the drain time": func(n *virtualNode, finish chan struct{}) {
			n.consume(hanging[*Item[int]](finish), Drain(time.Second/2))
			n.grant(0)
			n.stop()
		},
	} {
		atVirtualNode(t, "", func(n *virtualNode) {
			n.c.settings.FinishOnClose = true
			finish := make(chan struct{})
			start(n, finish)
			n.closeBefore(finish)
			wantEqual(n.t, "the number of acknowledgements after "+name, n.count("queue.ack"), 0)
			wantEqual(n.t, "the number of returned items after "+name, n.count("queue.nack"), 1)
		})
	}
}
