package holdfast

import (
	"context"
	"strings"
	"testing"
)

func TestWorkerRejectsAnOptionThatDoesNotApply(t *testing.T) {
	c, ctx, name := connect(t)
	ctx, cancel := context.WithCancel(ctx)
	cancel() // A worker that accepts its options returns nil.
	for method, cases := range map[string]map[string]error{
		"Queue.Work": {"Grace": NewQueue[int](c, name).Work(ctx, nil, Grace(0))},
		"Schedule.Work": {
			"Grace":    c.Schedule(name, Cron("@daily", "UTC")).Work(ctx, nil, Grace(0)),
			"MaxPause": c.Schedule(name, Cron("@daily", "UTC")).Work(ctx, nil, MaxPause(0)),
		},
		"Partitions.Work": {
			"Drain":        c.Partitions(name, 1).Work(ctx, nil, Drain(0)),
			"UntilEmpty":   c.Partitions(name, 1).Work(ctx, nil, UntilEmpty()),
			"ErrorDetails": c.Partitions(name, 1).Work(ctx, nil, ErrorDetails()),
		},
	} {
		for option, err := range cases {
			if err == nil || !strings.Contains(err.Error(), option+" does not apply to "+method) {
				t.Errorf("%s with %s gave %v", method, option, err)
			}
		}
	}
}
