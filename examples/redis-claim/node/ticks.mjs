// Runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it begins, so a
// tick that fails or is cut short by a crash is not run again.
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
 * @property {(tick: Date) => Promise<void>} run Gets the planned time, and throws on failure.
 */
/** @typedef {Record<string, string | number>} Values */

// After an outage only the latest tick runs, and only if it is no older than this. The time is short, because to a
// Redis that has lost a claim, a paid tick looks like a missed one.
const MAX_DELAY_SECONDS = 60;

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
// Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which is
// 0 if the store has another schedule or none.
const POLL = `
  if job.schedule ~= arg.schedule then return {now, tonumber(job.seen_at or now), 0} end
  set('seen_at', now)
  local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
  return {now, now, due}`;
// Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
// runs both.
const PLAN = `
  if job.schedule == arg.schedule then return {} end
  if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
  return set('schedule', arg.schedule, 'seen_at', now, 'next_tick', arg.first)`;
// Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
// An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
const CLAIM = `
  if job.owner == arg.owner then return {1} end
  if job.schedule ~= arg.schedule or job.next_tick ~= arg.due then return {} end
  set('seen_at', now, 'next_tick', arg.following)
  if (job.owner or ''):match('(.*) ') == arg.key then return {} end
  return set('owner', arg.owner)`;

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
    const [now, seen, due] = await this.ask(POLL, {});
    this.started ||= now;
    if (due === 0) {
      const first = next(this.job, Math.max(seen, this.started));
      const [planned] = await this.ask(PLAN, { first });
      if (planned) this.warn(`new schedule, first tick ${date(first).toISOString()}`);
      return false;
    }
    return due <= now && this.runDue(due, now);
  }

  /**
   * @param {number} due
   * @param {number} now
   */
  async runDue(due, now) {
    let latest = due;
    let following = next(this.job, Math.max(due, now - MAX_DELAY_SECONDS));
    while (following <= now) {
      latest = following;
      following = next(this.job, latest);
    }
    const key = keyOf(this.job, latest);
    if (!(await this.insist(CLAIM, { due, following, key, owner: `${key} ${randomUUID()}` }))) return false;
    const tooLate = now - latest > MAX_DELAY_SECONDS;
    if (tooLate || latest !== due) this.warn(`missed ticks from ${date(due).toISOString()} on`);
    if (tooLate) return false;
    try {
      await this.work(date(latest));
    } catch (error) {
      this.warn(`tick ${date(latest).toISOString()} failed, and is not run again:`, error);
    }
    return true;
  }

  /**
   * Runs the job, and keeps its schedule in force meanwhile.
   * @param {Date} tick
   */
  async work(tick) {
    const ended = new AbortController();
    const keepAlive = async () => {
      while (await pause(ended.signal)) {
        await this.ask(POLL, {}).catch((error) => this.warn(`the poll failed: ${error}`));
      }
    };
    void keepAlive();
    try {
      await this.job.run(tick);
    } finally {
      ended.abort();
    }
  }

  /**
   * Asks until the store answers, because a claim that timed out may still have been stored.
   * @param {string} script
   * @param {Values} values
   */
  async insist(script, values) {
    for (let tries = 1; ; tries++) {
      try {
        return (await this.ask(script, values)).length > 0;
      } catch (error) {
        this.warn(`the claim has no answer yet: ${error}`);
        if (this.stopping.aborted && tries >= 5) throw error;
        await sleep(1000);
      }
    }
  }

  /**
   * Returns the script's answer, which is empty if its condition did not hold.
   * @param {string} script
   * @param {Values} values
   * @returns {Promise<number[]>}
   */
  async ask(script, values) {
    const { name, cron, zone } = this.job;
    const args = Object.entries({ schedule: `${cron} ${zone}`, ...values }).flat();
    return /** @type {number[]} */ (await this.store.eval(PRELUDE + script, 1, `ticks:claim:${name}`, ...args));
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
