//go:build go1.25

package holdfast

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestPartitionShowsThatItsHandlerKeepsFailing(t *testing.T) {
	const shown = "failing for 1 s: the host is broken|"
	fail := func(*Partition) error { return errBroken }
	lasting := func(d time.Duration) func(*Partition) error {
		return func(*Partition) error { time.Sleep(d); return errBroken }
	}
	noting := func(after time.Duration) func(*Partition) error {
		return func(p *Partition) error {
			time.Sleep(after)
			return errors.Join(p.Annotate(p.Context(), "at 5"), errBroken)
		}
	}
	type calls = []func(*Partition) error
	for _, test := range []struct {
		calls calls
		want  string
	}{
		{calls{fail}, ""},
		{calls{fail, fail, lasting(time.Minute)}, shown + "failing for 63 s: the host is broken||"},
		{calls{fail, fail, func(*Partition) error { return nil }, fail}, shown + "|"},
		{calls{fail, lasting(127 * time.Second)}, "failing for 128 s: the host is broken||"},
		{calls{fail, fail, lasting(161 * time.Second), fail}, shown + "|"},
		{calls{fail, fail, noting(2 * time.Second), fail}, shown + "at 5|"},
		{calls{noting(2 * time.Second), fail, fail}, "at 5|failing for 2 s: the host is broken||"},
		{calls{fail, fail, noting(time.Second)}, shown + "failing for 4 s: the host is broken||"},
		{calls{fail, fail, func(p *Partition) error { return p.Annotate(p.Context(), "at 5") }}, shown + "at 5|"},
		{
			calls{fail, func(*Partition) error { return errors.New(strings.Repeat("ä", 200)) }},
			"failing for 1 s: " + strings.Repeat("ä", 119) + "||",
		},
	} {
		atVirtualNode(t, "lock.annotate", func(n *virtualNode) {
			n.own(func(ctx context.Context, p *Partition) error {
				if len(test.calls) == 0 {
					<-ctx.Done()
					return nil
				}
				call := test.calls[0]
				test.calls = test.calls[1:]
				return call(p)
			})
			got := ""
			for range 300 {
				if pass(time.Second); len(n.held) > 0 {
					r := n.next("lock.annotate")
					got += r.Params["progress"].(string) + "|"
					r.answer()
				}
			}
			wantEqual(n.t, "the progress", got, test.want)
		})
	}
}
