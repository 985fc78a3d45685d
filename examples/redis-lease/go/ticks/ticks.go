// Package ticks runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease,
// runs the oldest unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks
// wait for it. A replica that is paused or cut off for longer than the lease may still be running it then.
//
// A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer
// than your slowest run: Kubernetes kills after 30 s by default.
//
// The helper refuses to start unless Redis syncs each write to an append-only file and evicts nothing of ours. If your
// Redis blocks CONFIG, check `appendfsync always` yourself. If Redis comes back with older data, as from a standby, a
// tick can run again. If it comes back empty, due ticks are forgotten.
//
// Turning on `appendonly` by a restart can empty Redis. First run `CONFIG SET appendonly yes` on the live server, wait
// until `INFO persistence` shows that the rewrite has succeeded, and only then put the setting into its configuration.
package ticks

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // small images have no zones

	"github.com/netresearch/go-cron"
	"github.com/redis/go-redis/v9"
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

var errMayLoseData = errors.New(
	"Redis can lose its data, and paid ticks would then run again. On the live server, " +
		"run `CONFIG SET appendonly yes`, `CONFIG SET appendfsync always` " +
		"and `CONFIG SET maxmemory-policy noeviction`, then save these settings. " +
		"To accept the risk instead, set TICKS_ACCEPT_DATA_LOSS=true.")

// Begins each script. A job is one hash, and the arguments are pairs of name and value.
const prelude = `
	local function named(list)
	  local map = {}
	  for i = 1, #list, 2 do map[list[i]] = list[i + 1] end
	  return map
	end
	local function set(...) redis.call('HSET', KEYS[1], ...) return {1} end
	local job = named(redis.call('HGETALL', KEYS[1]))
	local arg = named(ARGV)
	local time = redis.call('TIME')
	local now = time[1] + time[2] / 1e6`

// Answers if Redis can lose the job's hash. It asks with INFO, because hosted stores often block CONFIG.
const check = `
	local info = redis.call('INFO', 'persistence') .. redis.call('INFO', 'memory')
	local evicts = info:find('maxmemory_policy:allkeys') and not info:find('maxmemory:0%s')
	return (evicts or not info:find('aof_enabled:1')) and {1} or {}`

// Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its text.
// A new job has the tick 0.
const poll = `
	if not job.schedule then return {now, now, 0, ''} end
	if job.schedule == arg.schedule then set('seen_at', now) end
	local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
	return {now, tonumber(job.seen_at), due, job.schedule}`

// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both. A tick that has begun must end first.
const plan = `
	if job.schedule == arg.schedule then return {} end
	if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
	if tonumber(job.attempts or 0) > 0 then return {} end
	set('next_tick', arg.first, 'attempts', 0, 'locked_until', 0)
	return set('schedule', arg.schedule, 'seen_at', now, 'first_tick', arg.first)`

// Takes the lease, unless another replica has it or has just finished the tick.
const take = `
	if job.schedule ~= arg.stored or job.next_tick ~= arg.due then return {} end
	if tonumber(job.locked_until) > now then return {} end
	set('seen_at', math.max(job.seen_at, arg.due))
	return set('owner', arg.owner, 'attempts', job.attempts + 1, 'locked_until', now + arg.lease)`

// Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has forgotten
// the tick will not run it again, so then the job must go on.
const renew = `
	if job.owner ~= arg.owner then
	  return job.schedule and math.min(job.first_tick, job.next_tick) <= tonumber(arg.due) and {1} or {}
	end
	set('locked_until', now + arg.lease, 'seen_at', job.schedule == arg.schedule and now or job.seen_at)
	return {}`

// Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
const finish = `
	if job.next_tick ~= arg.due then return {} end
	local following = tonumber(arg.due) < tonumber(job.first_tick) and job.first_tick or arg.following
	set('seen_at', math.max(job.seen_at, arg.due))
	return set('owner', '', 'attempts', 0, 'locked_until', 0, 'next_tick', following)`

// After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
const backOff = `
	if job.owner ~= arg.owner then return {} end
	return set('owner', '', 'locked_until', now + 2 ^ math.min(job.attempts, 8))`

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
	settings, err := redis.ParseURL(url)
	if err != nil {
		return err
	}
	settings.ContextTimeoutEnabled = true
	store := redis.NewClient(settings)
	defer store.Close()

	var runners []*runner
	for _, job := range jobs {
		r := &runner{store: store, job: job, stopping: stopping.Done(), log: slog.With("job", job.Name)}
		r.isStoreAccepted = os.Getenv("TICKS_ACCEPT_DATA_LOSS") == "true"
		runners = append(runners, r)
	}
	for _, r := range runners {
		if err := r.checkStore(); errors.Is(err, errMayLoseData) {
			return err
		} else if err != nil {
			slog.Warn("Redis does not answer, so each job checks it before its first poll", "error", err)
			break
		}
	}

	var running sync.WaitGroup
	for _, r := range runners {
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
	store    *redis.Client
	job      Job
	stopping <-chan struct{}
	log      *slog.Logger
	started  int64

	isStoreAccepted bool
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

func (r *runner) checkStore() error {
	if r.isStoreAccepted {
		return nil
	}
	if err := r.checkSync(); err != nil {
		return err
	}
	answer, err := r.ask(check, nil)
	if len(answer) > 0 {
		return errMayLoseData
	}
	r.isStoreAccepted = err == nil
	return err
}

// checkSync fails unless Redis syncs each write. INFO does not show that, so a store that blocks CONFIG is trusted.
func (r *runner) checkSync() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	settings, err := r.store.ConfigGet(ctx, "appendfsync").Result()
	if _, isRefused := errors.AsType[redis.Error](err); isRefused {
		return nil
	}
	if value, isShown := settings["appendfsync"]; isShown && value != "always" {
		return errMayLoseData
	}
	return err
}

func (r *runner) poll() (ran bool, err error) {
	if err := r.checkStore(); err != nil {
		return false, err
	}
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
func (r *runner) insist(script string, given values) (bool, error) {
	for tries := 1; ; tries++ {
		answer, err := r.ask(script, given)
		if err == nil || r.isStopping() && tries >= 5 {
			return len(answer) > 0, err
		}
		r.log.Warn("the tick's outcome is not recorded yet", "error", err)
		time.Sleep(time.Second)
	}
}

// ask returns the script's answer, which is empty if its condition did not hold.
func (r *runner) ask(script string, given values) ([]any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	args := []any{"schedule", r.job.Cron + " " + r.job.Zone}
	for key, value := range given {
		args = append(args, key, value)
	}
	return r.store.Eval(ctx, prelude+script, []string{"ticks:lease:" + r.job.Name}, args...).Slice()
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
