package main

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/client/v3/concurrency"
)

// once acquires a mutex and wins an election, each with one call that it never retries.
func once(endpoints string) {
	client := connect(endpoints)
	defer client.Close()
	session, err := concurrency.NewSession(client)
	if err != nil {
		fail(err)
	}
	defer session.Close()
	ctx := context.Background()
	results := make(chan error)
	go func() { results <- concurrency.NewMutex(session, "go-mutex").Lock(ctx) }()
	go func() { results <- concurrency.NewElection(session, "go-election").Campaign(ctx, "web1") }()
	for range 2 {
		if err := <-results; err != nil {
			fail(err)
		}
		fmt.Println("working")
	}
}
