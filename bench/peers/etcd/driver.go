// Load driver for etcd, through its own Go client and its concurrency package: the same work as
// bench/load/driver.ts does for Holdfast. The workloads etcd-put and etcd-mutex are for both systems.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"holdfast/bench/peers/turns"
)

const (
	sessionTTL = 60
	prefixKeys = 5
)

// All that were opened: their leases end with the driver, and not while another is measured.
var sessions []*concurrency.Session

func dial() []*clientv3.Client {
	clients := make([]*clientv3.Client, *turns.Connections)
	for i := range clients {
		client, err := clientv3.New(clientv3.Config{
			Endpoints:   []string{turns.Endpoint(i)},
			DialTimeout: 5 * time.Second,
			LogConfig:   &zap.Config{Level: zap.NewAtomicLevelAt(zap.FatalLevel), Encoding: "json"},
		})
		if err != nil {
			log.Fatal(err)
		}
		clients[i] = client
	}
	return clients
}

func newSession(client *clientv3.Client) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(sessionTTL))
	if err != nil {
		log.Fatal(err)
	}
	sessions = append(sessions, session)
	return session
}

func cycle(mutex *concurrency.Mutex) turns.Operation {
	return func() error {
		if err := mutex.Lock(context.Background()); err != nil {
			return err
		}
		return mutex.Unlock(context.Background())
	}
}

func lockedPut(session *concurrency.Session, name string, value func() string) turns.Operation {
	mutex := concurrency.NewMutex(session, name)
	return func() error {
		ctx := context.Background()
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		put := clientv3.OpPut(name+"-value", value())
		response, err := session.Client().Txn(ctx).If(mutex.IsOwner()).Then(put).Commit()
		if err == nil && !response.Succeeded {
			err = errors.New("the lock was lost before the write")
		}
		return errors.Join(err, mutex.Unlock(ctx))
	}
}

func main() {
	flag.Parse()
	clients := dial()
	if strings.HasSuffix(*turns.Workload, "lock-cycle") || *turns.Workload == "etcd-mutex" || *turns.Workload == "locked-put" {
		for _, client := range clients {
			newSession(client)
		}
	}
	value := turns.Values()
	turns.Serve(func(w int) turns.Operation {
		client := clients[w%len(clients)]
		key := fmt.Sprintf("bench/%s/%s/%d", turns.Run, *turns.Workload, w)
		switch *turns.Workload {
		case "put", "etcd-put":
			return func() error {
				_, err := client.Put(context.Background(), key, value())
				return err
			}
		case "get":
			if _, err := client.Put(context.Background(), key, value()); err != nil {
				log.Fatal(err)
			}
			return func() error {
				_, err := client.Get(context.Background(), key)
				return err
			}
		case "prefix-read", "etcd-prefix-read":
			prefix := fmt.Sprintf("bench/%s/listed/", turns.Run)
			if w < prefixKeys {
				if _, err := client.Put(context.Background(), fmt.Sprint(prefix, w), value()); err != nil {
					log.Fatal(err)
				}
			}
			return func() error {
				_, err := client.Get(context.Background(), prefix, clientv3.WithPrefix())
				return err
			}
		case "lock-cycle", "go-lock-cycle", "etcd-mutex":
			return cycle(concurrency.NewMutex(sessions[w%len(clients)], key))
		case "locked-put":
			return lockedPut(sessions[w%len(clients)], key, value)
		case "hand-over":
			return cycle(concurrency.NewMutex(newSession(client), "bench/hot/"+turns.Run))
		}
		log.Fatalf("unknown workload %q", *turns.Workload)
		return nil
	})
	for _, session := range sessions {
		session.Close()
	}
}
