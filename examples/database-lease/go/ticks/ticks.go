// Package ticks runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease,
// runs the oldest unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks
// wait for it. A replica that is paused or cut off for longer than the lease may still be running it then.
//
// A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer
// than your slowest run: Kubernetes kills after 30 s by default.
//
// If Postgres loses a write, as in a failover to an asynchronous standby, a tick can run again.
package ticks

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // small images have no zones

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/netresearch/go-cron"
)

// A Job is work on a schedule. Its name identifies it in the store.
type Job struct {
	Name string
	Cron string
	Zone string
	// Lease is how long the other replicas wait for one that has gone silent.
	Lease time.Duration
	// After LongestRun the job's context is cancelled, and its lease is left to run out.
	LongestRun time.Duration
	// Run gets the planned time, and a key that each retry of the tick gets too.
	Run func(ctx context.Context, tick time.Time, key string) error
}

// Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its text.
// A new job has the tick 0.
const poll = `
	with ours as (
	  update ticks_leases set seen_at = clock_timestamp() where name = @name and schedule = @schedule)
	select floor(extract(epoch from now()))::bigint,
	  floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
	  coalesce(extract(epoch from max(next_tick)), 0)::bigint, coalesce(max(schedule), '')
	from ticks_leases where name = @name`

// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both. A tick that has begun must end first.
const plan = `
	insert into ticks_leases as job (name, schedule, first_tick, next_tick)
	values (@name, @schedule, to_timestamp(@first), to_timestamp(@first))
	on conflict (name) do update
	set schedule = @schedule, seen_at = clock_timestamp(), first_tick = excluded.first_tick,
	  next_tick = excluded.next_tick
	where job.schedule <> @schedule and job.attempts = 0
	  and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
	returning 1`

// Takes the lease, unless another replica has it or has just finished the tick.
const take = `
	update ticks_leases set owner = @owner, attempts = attempts + 1, seen_at = greatest(seen_at, next_tick),
	  locked_until = clock_timestamp() + make_interval(secs => @lease)
	where name = @name and schedule = @stored and next_tick = to_timestamp(@due)
	  and locked_until <= clock_timestamp()
	returning 1`

// Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has forgotten
// the tick will not run it again, so then the job must go on.
const renew = `
	with ours as (
	  update ticks_leases set locked_until = clock_timestamp() + make_interval(secs => @lease),
	    seen_at = case when schedule = @schedule then clock_timestamp() else seen_at end
	  where name = @name and owner = @owner)
	select 1 from ticks_leases where name = @name and owner is distinct from @owner
	  and least(first_tick, next_tick) <= to_timestamp(@due)`

// Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
const finish = `
	update ticks_leases set owner = null, attempts = 0, locked_until = clock_timestamp(),
	  seen_at = greatest(seen_at, next_tick),
	  next_tick = case when next_tick < first_tick then first_tick else to_timestamp(@following) end
	where name = @name and next_tick = to_timestamp(@due)
	returning 1`

// After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
const backOff = `
	update ticks_leases
	set owner = null, locked_until = clock_timestamp() + make_interval(secs => 2 ^ least(attempts, 8))
	where name = @name and owner = @owner
	returning 1`

// Run runs the jobs side by side. It returns when stopping is done and the running jobs have ended.
func Run(stopping context.Context, url string, jobs ...Job) error {
	names := map[string]bool{}
	for _, job := range jobs {
		if job.Name == "" || names[job.Name] {
			return fmt.Errorf("job %q needs a name of its own", job.Name)
		}
		names[job.Name] = true
		if job.Lease < 3*time.Second || job.LongestRun <= 0 {
			return fmt.Errorf("job %q needs a longest run, and a lease of at least 3 s", job.Name)
		}
		if _, err := job.Next(time.Now().Unix()); err != nil {
			return fmt.Errorf("job %q: %w", job.Name, err)
		}
	}
	settings, err := pgxpool.ParseConfig(url)
	if err != nil {
		return err
	}
	settings.MinConns = 0
	settings.MaxConns = 4
	settings.ConnConfig.ConnectTimeout = 5 * time.Second
	settings.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // prepares nothing, for PgBouncer
	store, err := pgxpool.NewWithConfig(context.Background(), settings)
	if err != nil {
		return err
	}
	defer store.Close()
	var running sync.WaitGroup
	for _, job := range jobs {
		r := &runner{store: store, job: job, stopping: stopping.Done(), log: slog.With("job", job.Name)}
		running.Go(r.run)
	}
	running.Wait()
	return nil
}

var (
	parser = cron.MustNewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow |
		cron.Descriptor | cron.Extended | cron.DowOrDom | cron.LenientSteps | cron.DSTSkip)
	everyHour = regexp.MustCompile(`^@hourly|^@every|\s\*(\s+\S+){3}\s*$`)
)

// Next returns the first tick after a time, both in seconds since 1970. When the clocks change, a missing local time
// moves to the end of the gap, and a repeated one counts the first time. A job with * as its hour keeps its pace
// instead.
func (job Job) Next(after int64) (int64, error) {
	if strings.Contains(job.Cron, "TZ=") {
		return 0, fmt.Errorf("move the zone of %q to the field Zone", job.Cron)
	}
	times, err := parser.Parse(job.Cron)
	if err != nil {
		return 0, err
	}
	zone, err := time.LoadLocation(job.Zone)
	if err != nil {
		return 0, err
	}
	if everyHour.MatchString(job.Cron) {
		if tick := times.Next(utc(after).In(zone)); !tick.IsZero() {
			return tick.Unix(), nil
		}
	}
	offset := func(at int64) int64 {
		_, seconds := utc(at).In(zone).Zone()
		return int64(seconds)
	}
	for local := times.Next(utc(after + offset(after))); !local.IsZero(); local = times.Next(local) {
		// Find the first moment at which the zone's clocks show this time or a later one.
		minute := local.Truncate(time.Minute).Unix()
		tick := minute - max(offset(minute-86400), offset(minute+86400))
		for tick+offset(tick) < minute {
			tick += 60
		}
		if tick = max(tick, local.Unix()-offset(tick)); tick > after {
			return tick, nil
		}
	}
	return 0, fmt.Errorf("%s has no next tick", job.Cron)
}

// Key returns the key of a tick. If the schedule fires at most once a day, that is the name and the planned local date,
// so a day keeps its key when its hour moves. Any other tick, such as one started by hand, has its time instead.
func (job Job) Key(tick int64) (string, error) {
	next, err := job.Next(tick - 1)
	if err != nil {
		return "", err
	}

	// Next has read both without an error.
	times, _ := parser.Parse(job.Cron)
	zone, _ := time.LoadLocation(job.Zone)
	_, offset := utc(tick - 1).In(zone).Zone()
	planned := times.Next(utc(tick - 1 + int64(offset)))
	isDaily := times.Next(planned).Format(time.TimeOnly) == planned.Format(time.TimeOnly)

	if isDaily && next == tick {
		return job.Name + "-" + planned.Format(time.DateOnly), nil
	}
	return fmt.Sprint(job.Name, "-", tick), nil
}

func utc(seconds int64) time.Time { return time.Unix(seconds, 0).UTC() }

type values = map[string]any

// A runner runs one job. Times are seconds since 1970, by the store's clock.
type runner struct {
	store    *pgxpool.Pool
	job      Job
	stopping <-chan struct{}
	log      *slog.Logger
	started  int64
}

func (r *runner) run() {
	for !r.isStopping() {
		ran, err := r.poll()
		if err != nil {
			r.log.Warn("the poll failed", "error", err)
		}
		if !ran {
			pause(r.stopping)
		}
	}
}

func (r *runner) poll() (ran bool, err error) {
	state, err := r.ask(poll, nil)
	if err != nil {
		return false, err
	}
	now, seen, due, stored := state[0].(int64), state[1].(int64), state[2].(int64), state[3].(string)
	r.started = cmp.Or(r.started, now)
	ours := stored == r.job.Cron+" "+r.job.Zone
	changed := max(seen, r.started)
	switch {
	case ours && due <= now:
		return r.runDue(stored, due, now)
	case ours:
		return false, nil
	case due == 0 || due > changed:
		return false, r.plan(changed)
	case seen < now-10:
		// The old schedule still owes this tick, and the replicas with that schedule have gone.
		return r.runDue(stored, due, now)
	}
	return false, nil
}

func (r *runner) plan(after int64) error {
	first, err := r.job.Next(after)
	if err != nil {
		return err
	}
	planned, err := r.ask(plan, values{"first": first})
	if len(planned) > 0 {
		r.log.Warn("new schedule", "first", utc(first))
	}
	return err
}

func (r *runner) runDue(stored string, due, now int64) (ran bool, err error) {
	space := strings.LastIndex(stored, " ")
	owing := Job{Name: r.job.Name, Cron: stored[:space], Zone: stored[space+1:]}
	key, err := owing.Key(due)
	if err != nil {
		return false, err
	}
	following, err := owing.Next(due)
	if err != nil {
		return false, err
	}
	lease := r.job.Lease.Seconds()
	attempt := values{"stored": stored, "due": due, "following": following, "owner": rand.Text(), "lease": lease}
	if taken, err := r.ask(take, attempt); len(taken) == 0 {
		return false, err
	}
	tick := utc(due)
	if following <= now {
		r.log.Warn("the tick is more than a period late", "tick", tick)
	}
	outcome := finish
	if err := r.work(tick, key, attempt); err != nil {
		r.log.Error("the tick failed", "tick", tick, "error", err)
		outcome = backOff
	}
	recorded, err := r.insist(outcome, attempt)
	if err == nil && !recorded {
		r.log.Warn("the tick was changed in the store while it ran", "tick", tick)
	}
	return true, err
}

// work runs the job, and renews the lease each second.
func (r *runner) work(tick time.Time, key string, attempt values) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), r.job.LongestRun)
	defer cancel()
	go func() {
		for pause(ctx.Done()) {
			if lost, err := r.ask(renew, attempt); err != nil {
				r.log.Warn("the lease was not renewed", "error", err)
			} else if len(lost) > 0 && ctx.Err() == nil {
				r.log.Error("the lease is lost, so the job is cancelled")
				cancel()
			}
		}
		if ctx.Err() == context.DeadlineExceeded {
			r.log.Error("the job has exceeded its longest run")
		}
	}()
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	return r.job.Run(ctx, tick, key)
}

// insist asks until the store answers, because a tick that is not recorded runs again.
func (r *runner) insist(statement string, given values) (bool, error) {
	for tries := 1; ; tries++ {
		answer, err := r.ask(statement, given)
		if err == nil || r.isStopping() && tries >= 5 {
			return len(answer) > 0, err
		}
		r.log.Warn("the tick's outcome is not recorded yet", "error", err)
		time.Sleep(time.Second)
	}
}

// ask returns the statement's row, which is empty if its condition did not hold.
func (r *runner) ask(statement string, given values) ([]any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	args := pgx.NamedArgs{"name": r.job.Name, "schedule": r.job.Cron + " " + r.job.Zone}
	maps.Copy(args, given)
	rows, err := r.store.Query(ctx, statement, args)
	if err != nil {
		return nil, err
	}
	row, err := pgx.CollectOneRow(rows, pgx.CollectableRow.Values)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return row, err
}

func (r *runner) isStopping() bool {
	select {
	case <-r.stopping:
		return true
	default:
		return false
	}
}

// pause waits for a second. It returns false as soon as done is closed.
func pause(done <-chan struct{}) bool {
	select {
	case <-done:
		return false
	case <-time.After(time.Second):
		return true
	}
}
