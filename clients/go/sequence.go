package holdfast

import (
	"context"
	"time"
)

// A Sequence issues increasing numbers, starting at 1, and never issues a number twice.
type Sequence struct {
	c    *Client
	name string
}

// Sequence returns the sequence with the given name.
func (c *Client) Sequence(name string) *Sequence { return &Sequence{c, name} }

// Next allocates the next number. A caller that crashes before it uses the number leaves a gap.
func (s *Sequence) Next(ctx context.Context) (int64, error) {
	return s.next(ctx, fields{"name": s.name})
}

// NextN allocates n consecutive numbers, and returns the first.
func (s *Sequence) NextN(ctx context.Context, n int) (int64, error) {
	return s.next(ctx, fields{"name": s.name, "count": n})
}

// NextFor allocates a number for a claimed [Item]. Every attempt at the item receives the same
// number, so a crash leaves no gap.
func (s *Sequence) NextFor(ctx context.Context, item Holder) (int64, error) {
	return s.next(ctx, fields{"name": s.name, "item": parameterOf(item)})
}

// A NumberOption configures [Sequence.NextForKey].
type NumberOption struct {
	name  string
	value int64
}

// KeepKey sets how long after the call the key is remembered. The default is 30 days.
func KeepKey(d time.Duration) NumberOption { return NumberOption{"keepMs", millis(d)} }

// Numbers allocates n consecutive numbers for the key. The call returns the first.
func Numbers(n int) NumberOption { return NumberOption{"count", int64(n)} }

// NextForKey allocates a number for a key, such as the ID of an order. Calls with the same key
// return the same number, so a retry after a crash leaves no gap. The key must not be empty.
func (s *Sequence) NextForKey(ctx context.Context, key string, opts ...NumberOption) (int64, error) {
	if key == "" {
		return 0, invalid("the key must not be empty")
	}
	params := fields{"name": s.name, "key": key}
	for _, option := range opts {
		params[option.name] = option.value
	}
	return s.next(ctx, params)
}

// NextStep returns a step that allocates the next number as part of a transaction.
func (s *Sequence) NextStep() Step {
	return Step{kind: "draw", params: fields{"name": s.name}, owner: s.c}
}

func (s *Sequence) next(ctx context.Context, params fields) (int64, error) {
	var result struct{ First int64 }
	err := s.c.Call(ctx, "sequence.next", params, &result)
	return result.First, err
}

// Peek returns the next number without allocating it.
func (s *Sequence) Peek(ctx context.Context) (int64, error) {
	var result struct{ NextNumber int64 }
	err := s.c.Call(ctx, "sequence.get", fields{"name": s.name}, &result)
	return result.NextNumber, err
}

// Advance sets the next number, for example to continue where another system stopped. It fails
// with the code SEQUENCE_MISMATCH if that would move the sequence backwards.
func (s *Sequence) Advance(ctx context.Context, next int64) error {
	return s.c.Call(ctx, "sequence.set", fields{"name": s.name, "nextNumber": next}, nil)
}

// DropKeys deletes the keys that [Sequence.NextForKey] has stored, and returns their number. The
// next number is unchanged, and a repeated key receives a new number. The reason is recorded in the
// audit log, and may be empty.
func (s *Sequence) DropKeys(ctx context.Context, reason string) (int, error) {
	return s.c.dropKeys(ctx, "sequence.dropkeys", s.name, reason)
}
