// Runs each tick at most once. The replica that inserts the tick's row runs it, and nobody ever retries.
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

	queryTimeout = 5 * time.Second
)

const claim = `
	insert into claims (job, tick) values ($1, date_bin($2, now(), '2000-01-01 02:00Z'))
	on conflict do nothing
	returning tick, coalesce((select max(tick) from claims where job = $1 and finished) + $2 < tick, false)`

func runDueTick(db *pgxpool.Pool) error {
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	var tick time.Time
	var missed bool
	err := db.QueryRow(ctx, claim, job, period).Scan(&tick, &missed)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	if missed {
		log.Printf("the tick before %s was missed or has not finished", tick)
	}
	if err := pay(tick); err != nil {
		return err
	}
	ctx, cancel = context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	_, err = db.Exec(ctx, "update claims set finished = true where job = $1 and tick = $2", job, tick)
	return err
}

// Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank.
func pay(tick time.Time) error {
	url := fmt.Sprintf("%s/run?slot=%d", os.Getenv("AEGIS_JOB_URL"), tick.Unix())
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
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
