package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// holds records which locks the workers of this process consider held.
type holds struct {
	mutex                      sync.Mutex
	holders                    map[string]int
	Grants, Timeouts, Overlaps int
	FailedUnlocks              int
}

func (h *holds) update(change func()) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	change()
}

// retries calls the Lock service with short timeouts, and retries with the same lease on any node.
// The first endpoint delays its requests, and receives only some calls of Unlock.
// The program answers each line of its input with its counts.
func retries(endpoints string) {
	var nodes []v3lockpb.LockClient
	for _, endpoint := range strings.Split(endpoints, ",") {
		nodes = append(nodes, v3lockpb.NewLockClient(connect(endpoint).ActiveConnection()))
	}
	slow, nodes := nodes[0], nodes[1:]
	_, direct, _ := strings.Cut(endpoints, ",")
	client := connect(direct)
	counts := &holds{holders: map[string]int{}}
	for worker := range 48 {
		go func() {
			for {
				lockWithOneLease(client, nodes, slow, fmt.Sprint("retried-", worker/3), counts)
			}
		}()
	}
	fmt.Println("working")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		counts.update(func() { _ = json.NewEncoder(os.Stdout).Encode(counts) })
	}
}

func within(timeout time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return call(ctx)
}

// lockWithOneLease takes the lock repeatedly. It keeps the lease even if an Unlock has failed,
// although that request may still arrive.
func lockWithOneLease(client *clientv3.Client, nodes []v3lockpb.LockClient, slow v3lockpb.LockClient, name string, counts *holds) {
	var lease *clientv3.LeaseGrantResponse
	if within(time.Second, func(ctx context.Context) (err error) {
		lease, err = client.Grant(ctx, 3600)
		return err
	}) != nil {
		return
	}
	// The limit adapts to the machine, so that about half of the calls time out.
	limit := 200 * time.Millisecond
	for {
		node := nodes[rand.N(len(nodes))]
		var grant *v3lockpb.LockResponse
		if within(rand.N(limit), func(ctx context.Context) (err error) {
			grant, err = node.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(lease.ID)})
			return err
		}) != nil {
			counts.update(func() { counts.Timeouts++ })
			limit = min(limit*5/4, 2*time.Second)
			continue
		}
		limit = max(limit*4/5, 10*time.Millisecond)
		counts.update(func() {
			counts.Grants++
			counts.Overlaps += min(counts.holders[name], 1)
			counts.holders[name]++
		})
		time.Sleep(rand.N(50 * time.Millisecond)) // the work under the lock
		counts.update(func() { counts.holders[name]-- })
		timeout := time.Second
		if rand.N(20) == 0 {
			node, timeout = slow, 10*time.Millisecond
		}
		if within(timeout, func(ctx context.Context) error {
			_, err := node.Unlock(ctx, &v3lockpb.UnlockRequest{Key: grant.Key})
			return err
		}) != nil {
			counts.update(func() { counts.FailedUnlocks++ })
		}
	}
}
