// This program runs a job every second. Start it in several terminals beside "holdfast dev": each
// tick is printed in only one of them, also while you stop and start the programs.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-co-op/gocron/v2"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/holdfastgocron"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	hf, err := holdfast.Connect(holdfast.Options{})
	if err != nil {
		return err
	}
	defer hf.Close()

	locker := holdfastgocron.NewLocker(hf, holdfastgocron.Options{})
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedLocker(locker))
	if err != nil {
		return err
	}
	defer scheduler.Shutdown()
	locker.Attach(scheduler)

	everySecond := gocron.CronJob("* * * * * *", true)
	_, err = scheduler.NewJob(everySecond, locker.Task(report), gocron.WithName("report"))
	if err != nil {
		return err
	}
	scheduler.Start()
	<-ctx.Done()
	return nil
}

func report(_ context.Context, held *holdfast.Held) error {
	fmt.Println(time.Now().Format(time.TimeOnly), "report with fencing token", held.Token())
	return nil
}
