// The programs of test/etcd that use etcd's own Go client, as its users write them.
//
//	program steady ENDPOINTS   puts until its input ends, and prints the errors that it got
//	program notes ENDPOINT     puts, reads, deletes and watches keys, and prints what it sees
//	program recipes ENDPOINTS  uses sessions, locks, elections and transactions until its input
//	                           ends, and prints what went wrong
//	program retries ENDPOINTS  calls the Lock service with short timeouts, and counts overlaps
//	program mutexes ENDPOINTS  does the same with concurrency.Mutex and concurrency.Election
//	program once ENDPOINTS     acquires a mutex and wins an election, without a retry
//	program mix ENDPOINTS      runs the steps that test/e2e/mixes sends to its input
//
// PROGRAM_USER, as NAME:PASSWORD, is whom it logs in as.
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func connect(endpoints string) *clientv3.Client {
	user, password, _ := strings.Cut(os.Getenv("PROGRAM_USER"), ":")
	// DialTimeout also limits the login, and checking a password takes a while on a busy machine.
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(endpoints, ","),
		Username:    user,
		Password:    password,
		DialTimeout: 20 * time.Second,
		Logger:      zap.NewNop(),
	})
	if err != nil {
		fail(err)
	}
	return client
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func main() {
	programs := map[string]func(string){
		"mix":     mix,
		"mutexes": retrying(goMutex, goElection),
		"notes":   notes,
		"once":    once,
		"recipes": recipes,
		"retries": retrying(lockService),
		"steady":  steady,
	}
	if len(os.Args) != 3 || programs[os.Args[1]] == nil {
		fail(fmt.Errorf("usage: program mix|mutexes|notes|once|recipes|retries|steady ENDPOINTS"))
	}
	programs[os.Args[1]](os.Args[2])
}
