package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	holdfast "holdfast/clients/go"
)

// connect returns a client for the cluster in HOLDFAST_ENDPOINTS.
func connect() *holdfast.Client {
	hf, err := holdfast.Connect(holdfast.Options{})
	if err != nil {
		log.Fatal(err)
	}
	return hf
}

func ExampleLock_Run() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	err := hf.Lock("jobs/42").Run(ctx, func(ctx context.Context, h *holdfast.Held) error {
		// ctx is cancelled before the lock can pass to another client.
		fmt.Println("holding", h.Name())
		return nil
	}, holdfast.Wait(30*time.Second))

	switch {
	case errors.Is(err, holdfast.ErrHeld):
		fmt.Println("another client kept the lock for 30 seconds")
	case errors.Is(err, holdfast.ErrLost):
		fmt.Println("the work was interrupted")
	case err != nil:
		log.Fatal(err)
	}
	// Output: holding jobs/42
}

func ExampleHeldBy() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	h, err := hf.Lock("jobs/43").TryAcquire(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer h.Release()
	_, err = hf.KV.Put(h.Context(), "state/43", []byte("started"), holdfast.HeldBy(h))
	fmt.Println("while held:", err)

	h.Release()
	_, err = hf.KV.Put(ctx, "state/43", []byte("too late"), holdfast.HeldBy(h))
	fmt.Println("rejected afterwards:", errors.Is(err, holdfast.ErrLost))
	// Output:
	// while held: <nil>
	// rejected afterwards: true
}

func ExampleElection_Lead() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	election := hf.Election("scheduler")
	err := election.Lead(ctx, "web1:8080", func(ctx context.Context, _ *holdfast.Leadership) error {
		// A real leader would work until ctx is done.
		leader, err := election.Leader(ctx)
		if err == nil {
			fmt.Println("the leader is", leader.Value)
		}
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: the leader is web1:8080
}

func ExampleSchedule_Work() {
	hf := connect()
	defer hf.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	schedule := hf.Schedule("heartbeat", holdfast.Cron("* * * * * *", "Europe/Berlin"))
	err := schedule.Work(ctx, func(_ context.Context, run *holdfast.Run) error {
		fmt.Println(run.Job, "attempt", run.Attempt)
		stop()
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: heartbeat attempt 1
}

// Each of three hosts tries to run a daily job, and only the first gets the day's run.
func ExampleSchedule_Claim() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	daily := hf.Schedule("invoices", holdfast.Every(24*time.Hour), holdfast.InZone("Europe/Berlin"))
	now := time.Now()
	for range 3 {
		run, err := daily.Claim(ctx, now)
		if errors.Is(err, holdfast.ErrHeld) || errors.Is(err, holdfast.ErrFinished) {
			continue
		} else if err != nil {
			log.Fatal(err)
		}
		berlin, _ := time.LoadLocation("Europe/Berlin")
		fmt.Println("the run of", run.ScheduledAt.In(berlin).Format(time.TimeOnly))
		run.Finish(nil)
	}
	// Output: the run of 00:00:00
}

func ExampleQueue_WithCodec() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	// A shell script could add this item with: holdfast queue push files report.pdf
	files := holdfast.NewQueue[string](hf, "files").WithCodec(holdfast.TextCodec{})
	if _, err := files.Push(ctx, "report.pdf"); err != nil {
		log.Fatal(err)
	}
	convert := func(_ context.Context, item *holdfast.Item[string]) error {
		fmt.Println("converting", item.Value)
		return nil
	}
	if err := files.Work(ctx, convert, holdfast.UntilEmpty()); err != nil {
		log.Fatal(err)
	}
	// Output: converting report.pdf
}

func ExampleQueue_Work() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	type Order struct{ Customer, Product string }
	orders := holdfast.NewQueue[Order](hf, "orders")
	for _, order := range []Order{{"ana", "printer"}, {"ana", "paper"}} {
		// The orders of one customer are shipped one after another.
		if _, err := orders.Push(ctx, order, holdfast.Group(order.Customer)); err != nil {
			log.Fatal(err)
		}
	}

	ship := func(_ context.Context, item *holdfast.Item[Order]) error {
		fmt.Println("shipping", item.Value.Product)
		return nil
	}
	if err := orders.Work(ctx, ship, holdfast.Concurrency(8), holdfast.UntilEmpty()); err != nil {
		log.Fatal(err)
	}
	// Output:
	// shipping printer
	// shipping paper
}

// An instance of a service keeps its address listed for as long as it runs.
func ExampleClient_Lease() {
	hf := connect()
	defer hf.Close() // This deletes the key at once. After a crash, it expires with the lease.
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	go func() {
		for ctx.Err() == nil {
			lease, err := hf.Lease(ctx)
			if err == nil {
				_, err = hf.KV.Put(ctx, "api/web1", []byte("web1:8080"), holdfast.WithLease(lease))
			}
			if err != nil {
				time.Sleep(time.Second)
				continue
			}
			<-lease.Context().Done() // The key must be put again on a new lease.
		}
	}()

	for change, err := range hf.KV.Watch(ctx, "api/", holdfast.From(1)) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s is at %s\n", change.Key, change.Value)
		break
	}
	// Output: api/web1 is at web1:8080
}

func ExampleKV_ListPage() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()
	for _, key := range []string{"users/ana", "users/bo", "users/cy"} {
		if _, err := hf.KV.Put(ctx, key, nil); err != nil {
			log.Fatal(err)
		}
	}

	for next := (&holdfast.ListOptions{Limit: 2}); next != nil; {
		page, err := hf.KV.ListPage(ctx, "users/", *next)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(len(page.Records), "from", page.Records[0].Key)
		next = page.Next
	}
	// Output:
	// 2 from users/ana
	// 1 from users/cy
}

// To keep a copy of some keys, list them, and watch from the next revision.
func ExampleKV_Watch() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	_, revision, err := hf.KV.List(ctx, "conf/")
	if err != nil {
		log.Fatal(err)
	}
	if _, err := hf.KV.Put(ctx, "conf/level", []byte("debug")); err != nil {
		log.Fatal(err)
	}
	for change, err := range hf.KV.Watch(ctx, "conf/", holdfast.From(revision+1)) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s = %s\n", change.Key, change.Value)
		break
	}
	// Output: conf/level = debug
}

func ExampleKV_Txn() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	// Record a payment and queue its receipt atomically, unless the payment is already known.
	result, err := hf.KV.Txn(ctx, holdfast.Txn{
		If: []holdfast.Comparison{holdfast.CompareVersion("payments/a7", "=", 0)},
		Then: []holdfast.Step{
			holdfast.PutStep("payments/a7", []byte("paid")),
			holdfast.NewQueue[string](hf, "receipts").PushStep("a7"),
		},
	})
	fmt.Println(result.Succeeded, err)
	// Output: true <nil>
}

func ExampleClient_Call() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	var result struct{ Settings struct{ MaxAttempts int } }
	params := map[string]any{"name": "mails", "maxAttempts": 3}
	err := hf.Call(ctx, "queue.configure", params, &result)
	fmt.Println(result.Settings.MaxAttempts, err)
	// Output: 3 <nil>
}
