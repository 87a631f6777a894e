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
	"google.golang.org/grpc"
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

// locker takes one lock repeatedly with the same lease.
type locker struct{ lock, unlock func(context.Context) error }

// newLocker creates a worker's locker.
type newLocker func(client *clientv3.Client, nodes router, name string, lease clientv3.LeaseID) locker

// delayed marks the context of a call that the network delays.
type delayed struct{}

// router sends delayed calls to the first connection, and any other call to one of the others.
type router []*grpc.ClientConn

func (r router) Invoke(ctx context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	node := r[1+rand.N(len(r)-1)]
	if ctx.Value(delayed{}) != nil {
		node = r[0]
	}
	// The mutex cleans up without a deadline, and would wait for seconds on a node that is cut off.
	if _, isLimited := ctx.Deadline(); !isLimited {
		return within(100*time.Millisecond, func(ctx context.Context) error { return node.Invoke(ctx, method, request, reply) })
	}
	return node.Invoke(ctx, method, request, reply)
}

func lockService(_ *clientv3.Client, nodes router, name string, lease clientv3.LeaseID) locker {
	var grant v3lockpb.LockResponse
	return locker{
		lock: func(ctx context.Context) error {
			request := &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(lease)}
			return nodes.Invoke(ctx, "/v3lockpb.Lock/Lock", request, &grant)
		},
		unlock: func(ctx context.Context) error {
			request := &v3lockpb.UnlockRequest{Key: grant.Key}
			return nodes.Invoke(ctx, "/v3lockpb.Lock/Unlock", request, &v3lockpb.UnlockResponse{})
		},
	}
}

// retrying returns a program that locks with short timeouts, and retries with the same lease on any
// node. The first endpoint delays its requests, and receives only some releases.
// The program answers each line of its input with its counts.
func retrying(kinds ...newLocker) func(string) {
	return func(endpoints string) {
		var nodes router
		for _, endpoint := range strings.Split(endpoints, ",") {
			nodes = append(nodes, connect(endpoint).ActiveConnection())
		}
		_, direct, _ := strings.Cut(endpoints, ",")
		client := connect(direct)
		client.KV = clientv3.NewKVFromKVClient(routedKV{nodes: nodes}, client)
		counts := &holds{holders: map[string]int{}}
		for worker := range 48 {
			go func() {
				name := fmt.Sprint("retried-", worker/3)
				keepLocking(kinds[worker%len(kinds)](client, nodes, name, grantLease(client)), name, counts)
			}()
		}
		fmt.Println("working")
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			counts.update(func() { _ = json.NewEncoder(os.Stdout).Encode(counts) })
		}
	}
}

func within(timeout time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return call(ctx)
}

func grantLease(client *clientv3.Client) clientv3.LeaseID {
	for {
		var lease *clientv3.LeaseGrantResponse
		if within(time.Second, func(ctx context.Context) (err error) {
			lease, err = client.Grant(ctx, 3600)
			return err
		}) == nil {
			return lease.ID
		}
	}
}

// keepLocking keeps the lease even if a release has failed, although that request may still arrive.
func keepLocking(worker locker, name string, counts *holds) {
	// The limit adapts to the machine, so that about half of the calls time out.
	limit := 200 * time.Millisecond
	for {
		if within(rand.N(limit), worker.lock) != nil {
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
		timeout, unlock := time.Second, worker.unlock
		if rand.N(20) == 0 {
			timeout = 10 * time.Millisecond
			unlock = func(ctx context.Context) error { return worker.unlock(context.WithValue(ctx, delayed{}, true)) }
		}
		if within(timeout, unlock) != nil {
			counts.update(func() { counts.FailedUnlocks++ })
		}
	}
}
