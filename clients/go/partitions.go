package holdfast

import (
	"context"
	"hash/crc32"
	"time"
)

// Partitions names a set of partitions, which the cluster divides evenly among the set's workers.
// It has no state of its own, and is safe for concurrent use.
type Partitions struct {
	c      *Client
	name   string
	count  int
	settle *time.Duration
}

// A PartitionsOption configures [Client.Partitions].
type PartitionsOption func(*Partitions)

// Settle sets how long the set's workers must stay the same before the cluster takes partitions
// from a live worker. The default is the set's current value, which starts at 5 seconds.
func Settle(d time.Duration) PartitionsOption { return func(s *Partitions) { s.settle = &d } }

// Partitions returns the set with the given name. All workers must pass the same count, from 1 to
// 8,192.
func (c *Client) Partitions(name string, count int, options ...PartitionsOption) *Partitions {
	s := &Partitions{c: c, name: name, count: count}
	for _, option := range options {
		option(s)
	}
	return s
}

// A Partition is an owned partition, which is the held lock "<set>/<index>". The worker releases
// it.
//
// Context and Err describe the lock, which is still held during a hand-over. Use that context to
// save the progress. To learn when to stop, consult the handler's own context instead: a loop that
// checks only Err never hands the partition over, and is reported as stuck.
type Partition struct {
	*Held
	// Index is between 0 and Count - 1.
	Index, Count int
}

// PartitionOf returns the CRC-32 of key modulo count, like the clients for other languages. It
// panics if count is not positive.
func PartitionOf(key string, count int) int {
	if count < 1 {
		panic("holdfast: the number of partitions must be positive")
	}
	return int(int64(crc32.ChecksumIEEE([]byte(key))) % int64(count))
}

// PartitionOf returns the index of the partition that key belongs to, without sending a request.
func (s *Partitions) PartitionOf(key string) int { return PartitionOf(key, s.count) }

// PartitionsInfo describes a set of partitions.
type PartitionsInfo struct {
	Count   int
	Settle  time.Duration
	Workers []PartitionWorkerInfo
	// Unowned lists the partitions that no client holds.
	Unowned  []int
	Revision int64
}

// PartitionWorkerInfo describes a worker of a set, or another holder of its partitions.
type PartitionWorkerInfo struct {
	Lease, Owner string
	// Joined is false for a holder that is not a member, such as a worker that is stopping.
	Joined bool
	// Assigned is the worker's share, which differs from Held while partitions are moving.
	Assigned, Held []int
}

// Inspect returns the workers and their partitions. The error matches [ErrNotFound] if no worker
// has ever joined the set.
func (s *Partitions) Inspect(ctx context.Context) (PartitionsInfo, error) {
	var result struct {
		PartitionsInfo
		SettleMs int64
	}
	err := s.c.Call(ctx, "partition.inspect", fields{"name": s.name}, &result)
	result.Settle = fromMillis(result.SettleMs)
	return result.PartitionsInfo, err
}
