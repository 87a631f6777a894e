// This load driver measures Holdfast's Go client. It does the same work as the lock cycles of
// ../etcd/driver.go: the workers of one connection share a lease, and each has a lock of its own.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/pprof"
	"time"

	"holdfast/bench/peers/turns"
	holdfast "holdfast/clients/go"
)

func main() {
	flag.Parse()
	if *turns.Workload != "go-lock-cycle" {
		log.Fatalf("unknown workload %q", *turns.Workload)
	}
	clients := make([]*holdfast.Client, *turns.Connections)
	for i := range clients {
		client, err := holdfast.Connect(holdfast.Options{Endpoints: turns.Endpoints(i), TTL: time.Minute})
		if err != nil {
			log.Fatal(err)
		}
		defer client.Close()
		clients[i] = client
	}
	if path := os.Getenv("GO_CPU_PROFILE"); path != "" {
		file, err := os.Create(path)
		if err == nil {
			err = pprof.StartCPUProfile(file)
		}
		if err != nil {
			log.Fatal(err)
		}
		defer pprof.StopCPUProfile()
	}
	turns.Serve(func(w int) turns.Operation {
		lock := clients[w%len(clients)].Lock(fmt.Sprintf("bench/%s/%s/%d", turns.Run, *turns.Workload, w))
		return func() error {
			held, err := lock.Acquire(context.Background())
			if err != nil {
				return err
			}
			return held.Release()
		}
	})
}
