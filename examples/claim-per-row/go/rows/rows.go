// Package rows sends the rows of `work_rows`, on any number of replicas and in no promised order. A worker claims one
// row, commits, calls the receiver and records the outcome. The call's time limit is shorter than the claim, so nothing
// is renewed. A stop waits only for the row that is being sent.
//
// If the receiver takes keys, a row is sent until it is taken. If not, a row that may have been taken becomes
// `doubtful`, for a person to settle. If Postgres loses a write, as in a failover to an asynchronous standby, a row can
// be sent again.
package rows

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A Row is one message or payment.
type Row struct {
	Key       string
	Payload   string
	PlannedAt time.Time
}

// A Job sends the rows that have its name.
type Job struct {
	Name string
	// TakesKeys says whether the receiver ignores a second request with the same key.
	TakesKeys bool
	// After TimeLimit the call's context is cancelled.
	TimeLimit time.Duration
	// Send returns an error unless the receiver has taken the row.
	Send func(ctx context.Context, row Row) error
}

// ErrNotTaken says that the receiver has provably not taken the row, so it may be sent again even without a key.
var ErrNotTaken = errors.New("not taken")

// Claims the row that has waited longest. One that is still `sending` has a claim that has run out, so it may have been
// taken. The claim outlasts the call by 10 s, for this statement's answer and for the record.
const claimRow = `
	update work_rows set claim = gen_random_uuid(), attempts = attempts + 1,
	  not_before = clock_timestamp() + make_interval(secs => @limit) + interval '10 s',
	  state = case when state = 'ready' then 'sending' when not @takes_keys then 'doubtful'
	    when attempts >= 15 then 'failed' else 'sending' end
	where key = (
	  select key from work_rows where job = @job and state in ('ready', 'sending') and not_before <= now()
	  order by not_before limit 1 for update skip locked)
	returning key, payload, planned_at, state, claim`

// A row that is `ready` again waits 2 s, then 4 s, and so on up to an hour, and has failed after 15 attempts. A worker
// that has lost its claim can record only that the row was sent, which stays true whatever others did.
const recordRow = `
	update work_rows set not_before = clock_timestamp() + make_interval(secs => least(2 ^ attempts, 3600)),
	  state = case when @state = 'ready' and attempts >= 15 then 'failed' else @state end
	where key = @key and (@state = 'sent' or (state = 'sending' and claim = @claim))`

// Run runs a worker for each job. It returns when stopping is done and each worker is between two rows.
func Run(stopping context.Context, url string, jobs ...Job) error {
	names := map[string]bool{}
	for _, job := range jobs {
		if job.Name == "" || names[job.Name] || job.TimeLimit < time.Second {
			return fmt.Errorf("job %q needs a name of its own, and a time limit of at least 1 s", job.Name)
		}
		names[job.Name] = true
	}

	settings, err := pgxpool.ParseConfig(url)
	if err != nil {
		return err
	}
	settings.MaxConns = 4
	settings.ConnConfig.ConnectTimeout = 5 * time.Second
	settings.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // prepares nothing, for PgBouncer
	store, err := pgxpool.NewWithConfig(context.Background(), settings)
	if err != nil {
		return err
	}
	defer store.Close()

	var workers sync.WaitGroup
	for _, job := range jobs {
		workers.Go(func() { work(stopping, store, job) })
	}
	workers.Wait()
	return nil
}

func work(stopping context.Context, store *pgxpool.Pool, job Job) {
	for stopping.Err() == nil {
		err := poll(stopping, store, job)
		if err == nil {
			continue
		}
		if !errors.Is(err, pgx.ErrNoRows) {
			slog.Warn("the poll failed", "job", job.Name, "error", err)
		}

		select {
		case <-stopping.Done():
		case <-time.After(time.Second):
		}
	}
}

// poll returns pgx.ErrNoRows if it finds no row.
func poll(stopping context.Context, store *pgxpool.Pool, job Job) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()

	var row Row
	var state, claim string
	values := pgx.NamedArgs{"job": job.Name, "takes_keys": job.TakesKeys, "limit": job.TimeLimit.Seconds()}
	err := store.QueryRow(ctx, claimRow, values).Scan(&row.Key, &row.Payload, &row.PlannedAt, &state, &claim)
	if err != nil {
		return err
	}
	if state != "sending" {
		slog.Error("its claim has run out, so the row is "+state, "key", row.Key)
		return nil
	}

	return record(stopping, store, pgx.NamedArgs{"key": row.Key, "claim": claim, "state": send(job, row)})
}

// send returns the row's next state.
func send(job Job, row Row) string {
	ctx, cancel := context.WithTimeout(context.Background(), job.TimeLimit)
	defer cancel()

	ended := make(chan error, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				ended <- fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
			}
		}()
		ended <- job.Send(ctx, row)
	}()

	var err error
	select {
	case err = <-ended:
	case <-ctx.Done():
		err = ctx.Err()
	}

	switch {
	case err == nil:
		return "sent"
	case job.TakesKeys || errors.Is(err, ErrNotTaken):
		slog.Error("the call failed", "key", row.Key, "error", err)
		return "ready"
	default:
		slog.Error("the call failed, so the row is doubtful", "key", row.Key, "error", err)
		return "doubtful"
	}
}

// record asks until the store answers, because only this worker knows the outcome.
func record(stopping context.Context, store *pgxpool.Pool, outcome pgx.NamedArgs) error {
	for tries := 1; ; tries++ {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		_, err := store.Exec(ctx, recordRow, outcome)
		cancel()
		if err == nil {
			return nil
		}

		slog.Warn("the outcome is not recorded yet", "key", outcome["key"], "state", outcome["state"], "error", err)
		if stopping.Err() != nil && tries >= 5 {
			return err
		}
		time.Sleep(time.Second)
	}
}
