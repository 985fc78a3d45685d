// A periodic job of River. The replica that is elected leader inserts it, and any replica may work on it.
// With the argument "setup", the program creates River's tables and exits.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

const period = 10 * time.Second

// onTheClock is a schedule that fires at each multiple of the period.
type onTheClock struct{}

func (onTheClock) Next(now time.Time) time.Time { return now.Truncate(period).Add(period) }

type settleArgs struct{}

func (settleArgs) Kind() string { return "settle" }

// settle sends an id that a retry keeps. The job's number alone could be used again after a failover.
func settle(ctx context.Context, job *river.Job[settleArgs]) error {
	return callLab(ctx, fmt.Sprintf("/run?key=%d-%d", job.ID, job.CreatedAt.Unix()))
}

func callLab(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, os.Getenv("AEGIS_JOB_URL")+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, response.Status)
	}
	return nil
}

func migrate(ctx context.Context, driver *riverpgxv5.Driver) error {
	migrator, err := rivermigrate.New(driver, nil)
	if err != nil {
		return err
	}
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	return err
}

func work(ctx context.Context, driver *riverpgxv5.Driver) error {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(settle))
	newJob := func() (river.JobArgs, *river.InsertOpts) { return settleArgs{}, nil }
	client, err := river.NewClient(driver, &river.Config{
		Queues:       map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 4}},
		Workers:      workers,
		PeriodicJobs: []*river.PeriodicJob{river.NewPeriodicJob(onTheClock{}, newJob, nil)},
		// Shortened for the test, from a minute and an hour.
		JobTimeout:           30 * time.Second,
		RescueStuckJobsAfter: 30 * time.Second,
	})
	if err != nil {
		return err
	}
	if err := client.Start(ctx); err != nil {
		return err
	}
	stopping, cancel := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer cancel()
	if err := callLab(ctx, "/ready"); err != nil {
		return err
	}
	<-stopping.Done()
	return client.Stop(ctx)
}

func main() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	run := work
	if len(os.Args) > 1 {
		run = migrate
	}
	if err := run(ctx, riverpgxv5.New(pool)); err != nil {
		log.Fatal(err)
	}
}
