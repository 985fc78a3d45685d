// Runs the jobs in $JOBS, or prints the next tick and its key for each line of $QUESTIONS.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"job/ticks"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func jobs(lines string) (all []ticks.Job) {
	for line := range strings.SplitSeq(lines, "\n") {
		fields := strings.Split(line, "|")
		job := ticks.Job{Name: fields[0], Cron: fields[1], Zone: fields[2]}
		job.Lease = must(time.ParseDuration(fields[3] + "s"))      // lease only
		job.LongestRun = must(time.ParseDuration(fields[4] + "s")) // lease only
		// It fails by a panic, which the helper must survive. The recipe's own job returns errors.
		job.Run = func(ctx context.Context, tick time.Time,
			key string, // lease only
		) error {
			url := fmt.Sprintf("%s/%s/run?slot=%d", os.Getenv("BANK_URL"), job.Name, tick.Unix())
			request := must(http.NewRequestWithContext(ctx, http.MethodPost, url, nil))
			request.Header.Set("Idempotency-Key", key) // lease only
			response := must(http.DefaultClient.Do(request))
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				panic(response.Status)
			}
			// This job waits until it is cancelled, and shows that by a second payment.
			if strings.HasPrefix(job.Name, "cancelled") {
				<-ctx.Done()
				return must(http.Post(url, "", nil)).Body.Close()
			}
			return nil
		}
		all = append(all, job)
	}
	return all
}

func main() {
	if questions := os.Getenv("QUESTIONS"); questions != "" {
		for _, job := range jobs(questions) {
			tick := must(job.Next(must(strconv.ParseInt(job.Name, 10, 64))))
			fmt.Println(tick, must(job.Key(tick)))
		}
		return
	}
	fmt.Println("clock:", time.Now().Unix())
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := ticks.Run(ctx, os.Getenv("STORE_URL"), jobs(os.Getenv("JOBS"))...); err != nil {
		log.Fatal(err)
	}
}
