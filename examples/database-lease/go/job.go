// Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
// If it dies, another replica runs that tick again when the lease has run out.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	job = "settle-invoices"
	// With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
	period = 10 * time.Second
	// Longer than your slowest run. It is also how long a crash delays the tick.
	lease = 12 * time.Second

	queryTimeout = 5 * time.Second
)

const take = `
	insert into jobs (name, next_tick, locked_until)
	values ($1, date_bin($2, now(), '2000-01-01 02:00Z'), now() + $3)
	on conflict (name) do update set locked_until = excluded.locked_until
	where jobs.next_tick <= now() and jobs.locked_until <= now()
	returning next_tick, next_tick + $2 <= now() as overdue`

// The condition keeps a replica that has overstayed its lease from undoing later ticks.
const finish = `
	update jobs set next_tick = next_tick + $2, locked_until = now()
	where name = $1 and next_tick = $3`

func runDueTick(db *pgxpool.Pool) error {
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	var tick time.Time
	var overdue bool
	err := db.QueryRow(ctx, take, job, period, lease).Scan(&tick, &overdue)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	if overdue {
		log.Printf("the tick of %s is more than a period late", tick)
	}
	if err := pay(tick); err != nil {
		return err
	}
	ctx, cancel = context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	_, err = db.Exec(ctx, finish, job, period, tick)
	return err
}

// Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank.
func pay(tick time.Time) error {
	url := fmt.Sprintf("%s/run?slot=%d", os.Getenv("AEGIS_JOB_URL"), tick.Unix())
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", fmt.Sprintf("%s-%d", job, tick.Unix())) // "paid before" must count as success
	response, err := (&http.Client{Timeout: 30 * time.Second}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the bank answered %s", response.Status)
	}
	return nil
}

func main() {
	db, err := pgxpool.New(context.Background(), os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	// A stop ends the loop. The job does not get this context, so it can finish.
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer cancel()
	for stopping.Err() == nil {
		if err := runDueTick(db); err != nil {
			log.Printf("%s failed: %v", job, err)
		}
		time.Sleep(time.Second)
	}
}
