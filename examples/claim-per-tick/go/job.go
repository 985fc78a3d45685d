package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"job/ticks"
)

var job = ticks.Job{
	Name: "settle-invoices",
	Cron: cmp.Or(os.Getenv("SETTLE_CRON"), "0 0 2 * * *"),
	Zone: "UTC",
	Run:  settleInvoices,
}

// Your work goes here. Under `aegis app test`, this pays at the lab's bank.
// Use no client or proxy that retries, or one run can pay twice.
func settleInvoices(ctx context.Context, tick time.Time) error {
	url := fmt.Sprintf("%s/run?slot=%d", os.Getenv("AEGIS_JOB_URL"), tick.Unix())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return err
	}
	client := http.Client{Timeout: time.Minute, CheckRedirect: redirects}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the bank answered %s", response.Status)
	}
	return nil
}

func main() {
	ctx := context.Background()
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer stop()
	reportReady()
	if err := ticks.Run(ctx, os.Getenv("DATABASE_URL"), job); err != nil {
		log.Fatal(err)
	}
}

// Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
func redirects(*http.Request, []*http.Request) error {
	if os.Getenv("FOLLOW_REDIRECTS") == "true" {
		return nil
	}
	return http.ErrUseLastResponse
}

// Tells `aegis app test` that this replica is up, which shortens the test.
func reportReady() {
	if os.Getenv("AEGIS_REPLICA") == "" {
		return
	}
	if response, err := http.Get(os.Getenv("AEGIS_JOB_URL") + "/ready"); err == nil {
		response.Body.Close()
	}
}
