//go:build !linux

package holdfast

import "time"

// suspensionTimer returns nil, so the clock detects a suspension from the wall clock alone.
func suspensionTimer() func() time.Duration { return nil }
