// Package sharedtime lets the gocron adapter, which computes its own ticks, claim a run whose time
// has a fraction of a second.
package sharedtime

// Key is the field of a schedule's definition that [Option] sets.
const Key = "isTimeShared"

// Option is a schedule option that makes Claim accept any time. It must not be used with Work.
func Option(definition map[string]any) { definition[Key] = true }
