// Package ticks runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it
// begins, so a tick that fails or is cut short by a crash is not run again.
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
	// Run gets the planned time.
	Run func(ctx context.Context, tick time.Time) error
}

// After an outage only the latest tick runs, and only if it is no older than this.
const maxDelaySeconds = 3600

// Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which is
// 0 if the store has another schedule or none.
const poll = `
	with ours as (
	  update ticks_claims set seen_at = clock_timestamp()
	  where name = @name and schedule = @schedule returning next_tick)
	select floor(extract(epoch from now()))::bigint,
	  floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
	  coalesce((select extract(epoch from next_tick) from ours), 0)::bigint
	from ticks_claims where name = @name`

// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both.
const plan = `
	insert into ticks_claims as job (name, schedule, next_tick)
	values (@name, @schedule, to_timestamp(@first))
	on conflict (name) do update
	set schedule = @schedule, seen_at = clock_timestamp(), next_tick = excluded.next_tick
	where job.schedule <> @schedule
	  and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
	returning 1::bigint`

// Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
// An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
const claim = `
	with moved as (
	  update ticks_claims set seen_at = clock_timestamp(),
	    owner = case when starts_with(owner, @key || ' ') then owner else @owner end,
	    next_tick = case when owner = @owner then next_tick else to_timestamp(@following) end
	  where name = @name
	    and (owner = @owner or (schedule = @schedule and next_tick = to_timestamp(@due)))
	  returning owner)
	select 1::bigint from moved where owner = @owner`

// Run runs the jobs side by side. It returns when stopping is done and the running jobs have ended.
func Run(stopping context.Context, url string, jobs ...Job) error {
	names := map[string]bool{}
	for _, job := range jobs {
		if job.Name == "" || names[job.Name] {
			return fmt.Errorf("job %q needs a name of its own", job.Name)
		}
		names[job.Name] = true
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
	now, seen, due := state[0], state[1], state[2]
	r.started = cmp.Or(r.started, now)
	switch {
	case due == 0:
		return false, r.plan(max(seen, r.started))
	case due <= now:
		return r.runDue(due, now)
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

func (r *runner) runDue(due, now int64) (ran bool, err error) {
	latest := due
	following, err := r.job.Next(max(due, now-maxDelaySeconds))
	for err == nil && following <= now {
		latest = following
		following, err = r.job.Next(latest)
	}
	if err != nil {
		return false, err
	}
	key, err := r.job.Key(latest)
	if err != nil {
		return false, err
	}
	attempt := values{"due": due, "following": following, "key": key, "owner": key + " " + rand.Text()}
	if claimed, err := r.insist(claim, attempt); !claimed {
		return false, err
	}
	tooLate := now-latest > maxDelaySeconds
	if tooLate || latest != due {
		r.log.Error("missed ticks", "from", utc(due))
	}
	if tooLate {
		return false, nil
	}
	if err := r.work(utc(latest)); err != nil {
		r.log.Error("the tick failed, and is not run again", "tick", utc(latest), "error", err)
	}
	return true, nil
}

// work runs the job, and keeps its schedule in force meanwhile.
func (r *runner) work(tick time.Time) (err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		for pause(ctx.Done()) {
			if _, err := r.ask(poll, nil); err != nil {
				r.log.Warn("the poll failed", "error", err)
			}
		}
	}()
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	return r.job.Run(ctx, tick)
}

// insist asks until the store answers, because a claim that timed out may still have been stored.
func (r *runner) insist(statement string, given values) (bool, error) {
	for tries := 1; ; tries++ {
		answer, err := r.ask(statement, given)
		if err == nil || r.isStopping() && tries >= 5 {
			return len(answer) > 0, err
		}
		r.log.Warn("the claim has no answer yet", "error", err)
		time.Sleep(time.Second)
	}
}

// ask returns the statement's row, which is empty if its condition did not hold.
func (r *runner) ask(statement string, given values) ([]int64, error) {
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
	var answer []int64
	for _, value := range row {
		answer = append(answer, value.(int64))
	}
	return answer, err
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
