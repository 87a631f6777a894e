// A share of a fleet of etcd clients. The arguments, input and output are those of
// bench/fleet/driver.ts.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// each calls work for 0 to count-1, with at most atOnce calls in progress.
func each(count, atOnce int, work func(n int)) {
	var group sync.WaitGroup
	slots := make(chan struct{}, atOnce)
	for n := range count {
		slots <- struct{}{}
		group.Go(func() { work(n); <-slots })
	}
	group.Wait()
}

// write retries until its deadline, as Holdfast's client does.
func write(client *clientv3.Client, key string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 40*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		if _, err := client.Put(ctx, key, "1"); err == nil {
			return true
		}
		time.Sleep(100 * time.Millisecond)
	}
	return false
}

func main() {
	count, ttl := must(strconv.Atoi(os.Args[2])), must(strconv.Atoi(os.Args[3]))
	config := clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), Logger: zap.NewNop()}
	clients := make([]*clientv3.Client, count)
	var lost atomic.Int64
	each(count, 25, func(n int) {
		clients[n] = must(clientv3.New(config))
		session := must(concurrency.NewSession(clients[n], concurrency.WithTTL(ttl)))
		mutex := concurrency.NewMutex(session, fmt.Sprintf("fleet/%d/%d", os.Getpid(), n))
		must(0, mutex.Lock(context.Background()))
		go func() { <-session.Done(); lost.Add(1) }()
	})
	fmt.Println(0)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() != "write" {
			fmt.Println(lost.Load())
			continue
		}
		var failed atomic.Int64
		each(count, count, func(n int) {
			if !write(clients[n], fmt.Sprintf("seen/%d/%d", os.Getpid(), n)) {
				failed.Add(1)
			}
		})
		fmt.Println(failed.Load())
	}
}
