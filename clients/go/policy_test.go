package holdfast

import (
	"testing"
	"time"
)

func TestAllowanceForEarlierRequestsIsLimited(t *testing.T) {
	for bytes, want := range map[int]time.Duration{128_000: 2 * time.Second, 10 << 20: 6 * time.Second} {
		p := policy{pace: time.Second}
		p.connected(0, 0, true)
		p.probed(0, bytes)
		wantEqual(t, "the time at which the probe is overdue", p.silentAt(), want)
	}
}
