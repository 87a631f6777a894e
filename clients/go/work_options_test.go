//go:build go1.25

package holdfast

import (
	"testing"
	"time"
)

func TestWorkerWarnsOfOptionsThatItIgnores(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		n.run(0, hanging[*Run](n.hang), Grace(time.Second), MaxPause(0), Drain(0))
		n.own(hanging[*Partition](n.hang), Drain(0), Grace(0))
		n.consume(hanging[*Item[int]](n.hang), Grace(time.Second), Drain(0), MaxPause(0))
		n.grant(0)
		for _, text := range []string{
			"Schedule.Work ignores the option Grace", "Schedule.Work ignores the option MaxPause",
			"Partitions.Work ignores the option Drain", "Queue.Work ignores the option Grace",
		} {
			wantEqual(n.t, "the number of warnings that "+text, n.logged(text), 1)
		}
		wantEqual(n.t, "the number of warnings", n.logged("ignores"), 4)
	})
}
