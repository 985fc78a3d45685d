// Runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease, runs the oldest
// unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks wait for it. A
// replica that is paused or cut off for longer than the lease may still be running it then.
//
// A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer
// than your slowest run: Kubernetes kills after 30 s by default.
//
// If Postgres loses a write, as in a failover to an asynchronous standby, a tick can run again.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Cron } from "croner";
import pg from "pg";

/**
 * @typedef {object} Job
 * @property {string} name
 * @property {string} cron
 * @property {string} zone
 * @property {number} leaseSeconds How long the other replicas wait for one that has gone silent. A job that blocks
 *   the event loop for this long loses its lease.
 * @property {number} longestRunSeconds After this time the job's signal aborts, and its lease is left to run out.
 * @property {(tick: Date, signal: AbortSignal, key: string) => Promise<void>} run Gets the planned time, and a key that
 *   each retry of the tick gets too. Throws on failure.
 */
/** @typedef {Record<string, string | number>} Values */

// Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its text.
// A new job has the tick 0.
const POLL = `
  with ours as (
    update ticks_leases set seen_at = clock_timestamp() where name = @name and schedule = @schedule)
  select floor(extract(epoch from now()))::bigint,
    floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
    coalesce(extract(epoch from max(next_tick)), 0)::bigint, coalesce(max(schedule), '')
  from ticks_leases where name = @name`;
// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both. A tick that has begun must end first.
const PLAN = `
  insert into ticks_leases as job (name, schedule, first_tick, next_tick)
  values (@name, @schedule, to_timestamp(@first), to_timestamp(@first))
  on conflict (name) do update
  set schedule = @schedule, seen_at = clock_timestamp(), first_tick = excluded.first_tick,
    next_tick = excluded.next_tick
  where job.schedule <> @schedule and job.attempts = 0
    and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
  returning 1`;
// Takes the lease, unless another replica has it or has just finished the tick.
const TAKE = `
  update ticks_leases set owner = @owner, attempts = attempts + 1, seen_at = greatest(seen_at, next_tick),
    locked_until = clock_timestamp() + make_interval(secs => @lease)
  where name = @name and schedule = @stored and next_tick = to_timestamp(@due)
    and locked_until <= clock_timestamp()
  returning 1`;
// Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has forgotten
// the tick will not run it again, so then the job must go on.
const RENEW = `
  with ours as (
    update ticks_leases set locked_until = clock_timestamp() + make_interval(secs => @lease),
      seen_at = case when schedule = @schedule then clock_timestamp() else seen_at end
    where name = @name and owner = @owner)
  select 1 from ticks_leases where name = @name and owner is distinct from @owner
    and least(first_tick, next_tick) <= to_timestamp(@due)`;
// Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
const FINISH = `
  update ticks_leases set owner = null, attempts = 0, locked_until = clock_timestamp(),
    seen_at = greatest(seen_at, next_tick),
    next_tick = case when next_tick < first_tick then first_tick else to_timestamp(@following) end
  where name = @name and next_tick = to_timestamp(@due)
  returning 1`;
// After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
const BACK_OFF = `
  update ticks_leases
  set owner = null, locked_until = clock_timestamp() + make_interval(secs => 2 ^ least(attempts, 8))
  where name = @name and owner = @owner
  returning 1`;

/**
 * Runs the jobs side by side. Resolves when `stopping` has aborted and the running jobs have ended.
 * @param {string | undefined} url
 * @param {Job[]} jobs
 * @param {AbortSignal} stopping
 */
export async function runJobs(url, jobs, stopping) {
  if (!url) throw new Error("the store's URL is missing");
  if (new Set(jobs.map((job) => job.name)).size < jobs.length) throw new Error("each job needs a name of its own");
  for (const job of jobs) {
    if (!job.name || !job.zone) throw new Error("a job needs a name and a zone");
    if (!(job.leaseSeconds >= 3 && job.longestRunSeconds > 0)) {
      throw new Error("a job needs a longest run, and a lease of at least 3 s");
    }
    next(job, Math.floor(Date.now() / 1000)); // a bad schedule stops the start
  }
  const store = new pg.Pool({ connectionString: url, max: 4, connectionTimeoutMillis: 5000, query_timeout: 5000 });
  store.on("error", (error) => console.warn(`ticks: the connection failed: ${error}`));
  await Promise.all(jobs.map((job) => new Runner(store, job, stopping).run()));
  await store.end();
}

/** @param {number} seconds */
const date = (seconds) => new Date(seconds * 1000);

/**
 * Returns the first tick after a time, both in seconds since 1970. When the clocks change, a missing local time moves
 * to the end of the gap, and a repeated one counts the first time. A job with * as its hour keeps its pace instead.
 * @param {Job} job
 * @param {number} after
 */
export function next({ cron, zone }, after) {
  const everyHour = /^@hourly$|\s\*(\s+\S+){3}$/.test(cron.trim());
  const times = new Cron(cron, { mode: "5-or-6-parts", ...(everyHour ? { timezone: zone } : { utcOffset: 0 }) });
  /** @param {number} time */
  const match = (time) => {
    const found = times.nextRun(date(time));
    if (!found) throw new Error(`${cron} has no next tick`);
    return found.getTime() / 1000;
  };
  if (everyHour) return match(after);

  const offset = offsets(zone);
  for (let local = match(after + offset(after)); ; local = match(local)) {
    // Find the first moment at which the zone's clocks show this time or a later one.
    const minute = local - (local % 60);
    let tick = minute - Math.max(offset(local - 86400), offset(local + 86400));
    while (tick + offset(tick) < minute) tick += 60;
    tick = Math.max(tick, local - offset(tick));
    if (tick > after) return tick;
  }
}

/**
 * Returns the key of a tick. If the schedule fires at most once a day, that is the name and the planned local date, so
 * a day keeps its key when its hour moves. Any other tick, such as one started by hand, has its time instead.
 * @param {Job} job
 * @param {number} tick
 */
export function keyOf(job, tick) {
  const times = new Cron(job.cron, { mode: "5-or-6-parts", utcOffset: 0 });
  const before = date(tick - 1 + offsets(job.zone)(tick - 1));
  const [[day, time], [, followingTime]] = times.nextRuns(2, before).map((local) => local.toISOString().split("T"));

  return `${job.name}-${followingTime === time && next(job, tick - 1) === tick ? day : tick}`;
}

/**
 * Returns a function that says by how many seconds the zone is ahead of UTC at a time.
 * @param {string} zone
 * @returns {(time: number) => number}
 */
function offsets(zone) {
  const format = new Intl.DateTimeFormat("en", { timeZone: zone, timeZoneName: "longOffset" });
  return (time) => {
    const [, sign, hours, minutes] = /GMT(.)(\d\d):(\d\d)/.exec(format.format(date(time))) ?? [];
    return sign ? (sign === "+" ? 60 : -60) * (Number(hours) * 60 + Number(minutes)) : 0;
  };
}

/** Runs one job. Times are seconds since 1970, by the store's clock. */
class Runner {
  started = 0;

  /**
   * @param {pg.Pool} store
   * @param {Job} job
   * @param {AbortSignal} stopping
   */
  constructor(store, job, stopping) {
    this.store = store;
    this.job = job;
    this.stopping = AbortSignal.any([stopping]); // Node warns if many jobs listen to one signal
  }

  async run() {
    while (!this.stopping.aborted) {
      const ran = await this.poll().catch((error) => this.warn(`the poll failed: ${error}`));
      if (!ran) await pause(this.stopping);
    }
  }

  /** Returns whether it ran a tick. */
  async poll() {
    const state = await this.ask(POLL, {});
    const [now, seen, due] = state.map(Number);
    const stored = String(state[3]);
    this.started ||= now;
    if (stored === `${this.job.cron} ${this.job.zone}`) return due <= now && this.runDue(stored, due, now);
    const changed = Math.max(seen, this.started);
    // The old schedule still owes this tick. Run it when the replicas with that schedule have gone.
    if (due > 0 && due <= changed) return seen < now - 10 && this.runDue(stored, due, now);
    const first = next(this.job, changed);
    const [planned] = await this.ask(PLAN, { first });
    if (planned) this.warn(`new schedule, first tick ${date(first).toISOString()}`);
    return false;
  }

  /**
   * @param {string} stored
   * @param {number} due
   * @param {number} now
   */
  async runDue(stored, due, now) {
    const [cron, zone] = stored.split(/ (?=\S+$)/);
    const owing = { ...this.job, cron, zone };
    const following = next(owing, due);
    const attempt = { stored, due, following, owner: randomUUID(), lease: this.job.leaseSeconds };
    const [taken] = await this.ask(TAKE, attempt);
    if (!taken) return false;
    const tick = date(due).toISOString();
    if (following <= now) this.warn(`tick ${tick} is more than a period late`);
    let outcome = FINISH;
    try {
      await this.work(date(due), keyOf(owing, due), attempt);
    } catch (error) {
      this.warn(`tick ${tick} failed:`, error);
      outcome = BACK_OFF;
    }
    if (!(await this.insist(outcome, attempt))) this.warn(`tick ${tick} was changed in the store while it ran`);
    return true;
  }

  /**
   * Runs the job, and renews the lease each second.
   * @param {Date} tick
   * @param {string} key
   * @param {Values} attempt
   */
  async work(tick, key, attempt) {
    const ended = new AbortController();
    const overdue = AbortSignal.timeout(this.job.longestRunSeconds * 1000);
    const keepAlive = async () => {
      while (await pause(ended.signal)) {
        if (overdue.aborted) return this.warn("the job has exceeded its longest run");
        try {
          const [lost] = await this.ask(RENEW, attempt);
          if (lost && !ended.signal.aborted) return this.warn("the lease is lost, so the job is cancelled");
        } catch (error) {
          this.warn(`the lease was not renewed: ${error}`);
        }
      }
    };
    void keepAlive().then(() => ended.abort());
    try {
      await this.job.run(tick, ended.signal, key);
    } finally {
      ended.abort();
    }
  }

  /**
   * Asks until the store answers, because a tick that is not recorded runs again.
   * @param {string} statement
   * @param {Values} values
   */
  async insist(statement, values) {
    for (let tries = 1; ; tries++) {
      try {
        return (await this.ask(statement, values)).length > 0;
      } catch (error) {
        this.warn(`the tick's outcome is not recorded yet: ${error}`);
        if (this.stopping.aborted && tries >= 5) throw error;
        await sleep(1000);
      }
    }
  }

  /**
   * Returns the statement's row, which is empty if its condition did not hold.
   * @param {string} statement
   * @param {Values} values
   * @returns {Promise<unknown[]>}
   */
  async ask(statement, values) {
    const { name, cron, zone } = this.job;
    /** @type {Values} */
    const params = { name, schedule: `${cron} ${zone}`, ...values };
    const filled = statement.replace(/@(\w+)/g, (_, key) => pg.escapeLiteral(String(params[key])));
    // One message is one transaction, so the timeout also works through PgBouncer and affects nobody else.
    const results = await this.store.query({ text: `set local statement_timeout = '3s'; ${filled}`, rowMode: "array" });
    return [results].flat().flatMap(({ rows }) => rows.flat());
  }

  /** @param {unknown[]} message */
  warn(...message) {
    console.warn(`${this.job.name}:`, ...message);
  }
}

/**
 * Waits for a second. Returns false as soon as the signal aborts.
 * @param {AbortSignal} signal
 */
function pause(signal) {
  return sleep(1000, true, { signal }).catch(() => false);
}
