package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"job/rows"
	"job/ticks"
)

const name = "pay-merchants"

// With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
var refusals = []int{400, 401, 403, 404, 422, 429}

var worker = rows.Job{
	Name: name,
	// Whether the receiver ignores a second request with the same key.
	TakesKeys: true,
	TimeLimit: seconds(cmp.Or(os.Getenv("PAYOUTS_TIME_LIMIT_S"), "20")),
	Send:      send,
}

var job = ticks.Job{
	Name: name,
	Cron: cmp.Or(os.Getenv("PAYOUTS_CRON"), "0 0 2 * * *"),
	Zone: "UTC",
	// How long a crash delays the tick.
	Lease:      seconds(cmp.Or(os.Getenv("PAYOUTS_LEASE_S"), "60")),
	LongestRun: 300 * time.Second,
	Run:        addRows,
}

// Your query goes here. The tick only adds rows, so repeating it does no harm: a row that exists
// keeps its amount.
const insertRows = `
	insert into work_rows (job, key, payload, planned_at)
	select $1, $2 || '/' || id, json_build_object('merchant', id, 'cents', payout_cents), $3
	from merchants
	on conflict (key) do nothing`

func addRows(ctx context.Context, tick time.Time, key string) error {
	db, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close(ctx)

	// This mode prepares nothing, for PgBouncer.
	_, err = db.Exec(ctx, insertRows, pgx.QueryExecModeExec, name, key, tick)
	return err
}

// Your call goes here. Under `aegis app test`, this sends to the lab's bank.
// Use no client or proxy that retries. Only 2xx means taken.
func send(ctx context.Context, row rows.Row) error {
	_, merchant, _ := strings.Cut(row.Key, "/")
	query := fmt.Sprintf("slot=%d&item=%s", row.PlannedAt.Unix(), url.QueryEscape(merchant))
	address := os.Getenv("AEGIS_JOB_URL") + "/run?" + query
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(row.Payload))
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", url.QueryEscape(row.Key))

	client := http.Client{CheckRedirect: redirects}
	response, err := client.Do(request)
	if isUnreachable(err) {
		return fmt.Errorf("%w: %w", rows.ErrNotTaken, err)
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if slices.Contains(refusals, response.StatusCode) {
		return fmt.Errorf("%w: the receiver answered %s", rows.ErrNotTaken, response.Status)
	}
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the receiver answered %s", response.Status)
	}
	return nil
}

// isUnreachable reports whether no connection was made, or the certificate is not trusted.
func isUnreachable(err error) bool {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	failure, ok := errors.AsType[*net.OpError](err)
	return isUntrusted || ok && failure.Op == "dial"
}

// A bad setting gives 0, which the helper refuses.
func seconds(setting string) time.Duration {
	count, _ := strconv.Atoi(setting)
	return time.Duration(count) * time.Second
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()

	store := os.Getenv("DATABASE_URL")
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	reportReady()

	var running sync.WaitGroup
	running.Go(func() { must(ticks.Run(ctx, store, job)) })
	running.Go(func() { must(rows.Run(ctx, store, worker)) })
	running.Wait()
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
