// Runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease, runs the oldest
// unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks wait for it. A
// replica that is paused or cut off for longer than the lease may still be running it then.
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
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Cron } from "croner";
import { Redis } from "ioredis";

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

const MAY_LOSE_DATA =
  "Redis can lose its data, and paid ticks would then run again. On the live server, " +
  "run `CONFIG SET appendonly yes`, `CONFIG SET appendfsync always` " +
  "and `CONFIG SET maxmemory-policy noeviction`, then save these settings. " +
  "To accept the risk instead, set TICKS_ACCEPT_DATA_LOSS=true.";

// Begins each script. A job is one hash, and the arguments are pairs of name and value.
const PRELUDE = `
  local function named(list)
    local map = {}
    for i = 1, #list, 2 do map[list[i]] = list[i + 1] end
    return map
  end
  local function set(...) redis.call('HSET', KEYS[1], ...) return {1} end
  local job = named(redis.call('HGETALL', KEYS[1]))
  local arg = named(ARGV)
  local time = redis.call('TIME')
  local now = time[1] + time[2] / 1e6`;
// Answers if Redis can lose the job's hash. It asks with INFO, because hosted stores often block CONFIG.
const CHECK = `
  local info = redis.call('INFO', 'persistence') .. redis.call('INFO', 'memory')
  local evicts = info:find('maxmemory_policy:allkeys') and not info:find('maxmemory:0%s')
  return (evicts or not info:find('aof_enabled:1')) and {1} or {}`;
// Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its text.
// A new job has the tick 0.
const POLL = `
  if not job.schedule then return {now, now, 0, ''} end
  if job.schedule == arg.schedule then set('seen_at', now) end
  local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
  return {now, tonumber(job.seen_at), due, job.schedule}`;
// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both. A tick that has begun must end first.
const PLAN = `
  if job.schedule == arg.schedule then return {} end
  if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
  if tonumber(job.attempts or 0) > 0 then return {} end
  set('next_tick', arg.first, 'attempts', 0, 'locked_until', 0)
  return set('schedule', arg.schedule, 'seen_at', now, 'first_tick', arg.first)`;
// Takes the lease, unless another replica has it or has just finished the tick.
const TAKE = `
  if job.schedule ~= arg.stored or job.next_tick ~= arg.due then return {} end
  if tonumber(job.locked_until) > now then return {} end
  set('seen_at', math.max(job.seen_at, arg.due))
  return set('owner', arg.owner, 'attempts', job.attempts + 1, 'locked_until', now + arg.lease)`;
// Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has forgotten
// the tick will not run it again, so then the job must go on.
const RENEW = `
  if job.owner ~= arg.owner then
    return job.schedule and math.min(job.first_tick, job.next_tick) <= tonumber(arg.due) and {1} or {}
  end
  set('locked_until', now + arg.lease, 'seen_at', job.schedule == arg.schedule and now or job.seen_at)
  return {}`;
// Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
const FINISH = `
  if job.next_tick ~= arg.due then return {} end
  local following = tonumber(arg.due) < tonumber(job.first_tick) and job.first_tick or arg.following
  set('seen_at', math.max(job.seen_at, arg.due))
  return set('owner', '', 'attempts', 0, 'locked_until', 0, 'next_tick', following)`;
// After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
const BACK_OFF = `
  if job.owner ~= arg.owner then return {} end
  return set('owner', '', 'locked_until', now + 2 ^ math.min(job.attempts, 8))`;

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
  const store = new Redis(url, {
    commandTimeout: 5000,
    socketTimeout: 5000,
    reconnectOnError: (error) => error.message.includes("READONLY"), // after a failover
  });
  store.on("error", (error) => console.warn(`ticks: the connection failed: ${error}`));

  const runners = jobs.map((job) => new Runner(store, job, stopping));
  try {
    await Promise.all(runners.map((runner) => runner.checkStore())).catch((error) => {
      if (error.message === MAY_LOSE_DATA) throw error;
      console.warn(`ticks: Redis does not answer, so each job checks it before its first poll: ${error}`);
    });
    await Promise.all(runners.map((runner) => runner.run()));
  } finally {
    store.disconnect();
  }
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
  isStoreAccepted = process.env.TICKS_ACCEPT_DATA_LOSS === "true";
  started = 0;

  /**
   * @param {Redis} store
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

  async checkStore() {
    this.isStoreAccepted ||= (await this.syncsEachWrite()) && (await this.ask(CHECK, {})).length === 0;
    if (!this.isStoreAccepted) throw new Error(MAY_LOSE_DATA);
  }

  /** INFO does not show this setting, so a store that blocks CONFIG is trusted. */
  async syncsEachWrite() {
    try {
      const [, value = "always"] = /** @type {string[]} */ (await this.store.config("GET", "appendfsync"));
      return value === "always";
    } catch (error) {
      if (error instanceof Error && error.name === "ReplyError") return true;
      throw error;
    }
  }

  /** Returns whether it ran a tick. */
  async poll() {
    await this.checkStore();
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
   * @param {string} script
   * @param {Values} values
   */
  async insist(script, values) {
    for (let tries = 1; ; tries++) {
      try {
        return (await this.ask(script, values)).length > 0;
      } catch (error) {
        this.warn(`the tick's outcome is not recorded yet: ${error}`);
        if (this.stopping.aborted && tries >= 5) throw error;
        await sleep(1000);
      }
    }
  }

  /**
   * Returns the script's answer, which is empty if its condition did not hold.
   * @param {string} script
   * @param {Values} values
   * @returns {Promise<unknown[]>}
   */
  async ask(script, values) {
    const { name, cron, zone } = this.job;
    const args = Object.entries({ schedule: `${cron} ${zone}`, ...values }).flat();
    return /** @type {unknown[]} */ (await this.store.eval(PRELUDE + script, 1, `ticks:lease:${name}`, ...args));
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
