package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// mixTTL is short, because etcd's client relies on expiry after a failed revocation, and because
// its leases have no owner by which the test could find them.
const mixTTL = 5

// mix is a worker of test/e2e/mixes, whose README describes the protocol.
func mix(endpoints string) {
	client := connect(endpoints)
	defer client.Close()
	ctx, cancel := context.WithCancel(context.Background())
	var steps sync.WaitGroup
	fmt.Println("ready")
	for {
		var id, program, key string
		var bytes int
		if _, err := fmt.Scanln(&id, &program, &key, &bytes); err != nil {
			break
		}
		steps.Go(func() {
			if err := mixStep(ctx, client, program, key, strings.Repeat("x", bytes)); err != nil {
				fmt.Println("failed", id, err)
			} else {
				fmt.Println("done", id)
			}
		})
	}
	cancel()
	steps.Wait()
}

func mixStep(ctx context.Context, client *clientv3.Client, program, key, value string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	put := clientv3.OpPut("doc/"+key, value)
	switch program {
	case "lock":
		return inSession(client, func(session *concurrency.Session) error {
			mutex := concurrency.NewMutex(session, "lock-"+key)
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			_, err := client.Txn(ctx).If(mutex.IsOwner()).Then(put).Commit()
			return errors.Join(err, mutex.Unlock(ctx))
		})
	case "election":
		return inSession(client, func(session *concurrency.Session) error {
			election := concurrency.NewElection(session, "leader-"+key)
			if err := election.Campaign(ctx, value); err != nil {
				return err
			}
			_, err := client.Do(ctx, put)
			return errors.Join(err, election.Resign(ctx))
		})
	case "watch":
		written, err := client.Put(ctx, "feed/"+key, value)
		if err != nil {
			return err
		}
		changes, ok := <-client.Watch(ctx, "feed/"+key, clientv3.WithRev(written.Header.Revision))
		if !ok {
			return errors.New("the watch stopped before its first change")
		}
		return changes.Err()
	case "txn":
		_, err := client.Txn(ctx).Then(put, clientv3.OpGet("row/", clientv3.WithPrefix())).Commit()
		return err
	}
	panic("there is no program " + program)
}

func inSession(client *clientv3.Client, use func(*concurrency.Session) error) error {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(mixTTL))
	if err != nil {
		return err
	}
	defer session.Close()
	return use(session)
}
