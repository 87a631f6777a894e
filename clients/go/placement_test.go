//go:build go1.25

package holdfast

import (
	"context"
	"testing"
	"time"
)

func TestPartitionWorkerReturnsHomeButAWatcherStays(t *testing.T) {
	for _, watches := range []bool{false, true} {
		inVirtualCluster(t, false, func(v *virtualCluster) {
			c := v.client(0)
			v.set(0, down)
			go c.Partitions("s", 1).Work(context.Background(), nil)
			if watches {
				watching(c)
			}
			pass(time.Second)
			v.set(0, healthy)
			pass(time.Minute)
			wantEqual(v.t, "whether the client is at home", v.open()[0] == 1, !watches)
			c.mu.Lock()
			defer c.mu.Unlock()
			wantEqual(v.t, "whether a stream is open", len(c.streams) > 0, true)
		})
	}
}
