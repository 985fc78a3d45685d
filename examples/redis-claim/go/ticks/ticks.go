// Package ticks runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it
// begins, so a tick that fails or is cut short by a crash is not run again.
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
	// Run gets the planned time.
	Run func(ctx context.Context, tick time.Time) error
}

// After an outage only the latest tick runs, and only if it is no older than this. The time is short, because to a
// Redis that has lost a claim, a paid tick looks like a missed one.
const maxDelaySeconds = 60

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

// Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which is
// 0 if the store has another schedule or none.
const poll = `
	if job.schedule ~= arg.schedule then return {now, tonumber(job.seen_at or now), 0} end
	set('seen_at', now)
	local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
	return {now, now, due}`

// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both.
const plan = `
	if job.schedule == arg.schedule then return {} end
	if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
	return set('schedule', arg.schedule, 'seen_at', now, 'next_tick', arg.first)`

// Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
// An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
const claim = `
	if job.owner == arg.owner then return {1} end
	if job.schedule ~= arg.schedule or job.next_tick ~= arg.due then return {} end
	set('seen_at', now, 'next_tick', arg.following)
	if (job.owner or ''):match('(.*) ') == arg.key then return {} end
	return set('owner', arg.owner)`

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
func (r *runner) insist(script string, given values) (bool, error) {
	for tries := 1; ; tries++ {
		answer, err := r.ask(script, given)
		if err == nil || r.isStopping() && tries >= 5 {
			return len(answer) > 0, err
		}
		r.log.Warn("the claim has no answer yet", "error", err)
		time.Sleep(time.Second)
	}
}

// ask returns the script's answer, which is empty if its condition did not hold.
func (r *runner) ask(script string, given values) ([]int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	args := []any{"schedule", r.job.Cron + " " + r.job.Zone}
	for key, value := range given {
		args = append(args, key, value)
	}
	return r.store.Eval(ctx, prelude+script, []string{"ticks:claim:" + r.job.Name}, args...).Int64Slice()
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
