// Sends the rows of `work_rows`, on any number of replicas and in no promised order. A worker claims one row, commits,
// calls the receiver and records the outcome. The call's time limit is shorter than the claim, so nothing is renewed. A
// stop waits only for the row that is being sent.
//
// If the receiver takes keys, a row is sent until it is taken. If not, a row that may have been taken becomes
// `doubtful`, for a person to settle. If Postgres loses a write, as in a failover to an asynchronous standby, a row can
// be sent again.
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

/** @typedef {{ key: string, payload: string, plannedAt: Date }} Row */
/**
 * @typedef {object} Job
 * @property {string} name
 * @property {boolean} takesKeys Whether the receiver ignores a second request with the same key.
 * @property {number} timeLimitSeconds After this time the call's signal aborts.
 * @property {(row: Row, signal: AbortSignal) => Promise<void>} send Throws unless the receiver has taken the row.
 */

/** The receiver has provably not taken the row, so it may be sent again even without a key. */
export class NotTaken extends Error {}

// Claims the row that has waited longest. One that is still `sending` has a claim that has run out, so it may have been
// taken. The claim outlasts the call by 10 s, for this statement's answer and for the record.
const CLAIM = `
  update work_rows set claim = gen_random_uuid(), attempts = attempts + 1,
    not_before = clock_timestamp() + make_interval(secs => @limit) + interval '10 s',
    state = case when state = 'ready' then 'sending' when not @takes_keys then 'doubtful'
      when attempts >= 15 then 'failed' else 'sending' end
  where key = (
    select key from work_rows where job = @job and state in ('ready', 'sending') and not_before <= now()
    order by not_before limit 1 for update skip locked)
  returning key, payload, planned_at, state, claim`;
// A row that is `ready` again waits 2 s, then 4 s, and so on up to an hour, and has failed after 15 attempts. A worker
// that has lost its claim can record only that the row was sent, which stays true whatever others did.
const RECORD = `
  update work_rows set not_before = clock_timestamp() + make_interval(secs => least(2 ^ attempts, 3600)),
    state = case when @state = 'ready' and attempts >= 15 then 'failed' else @state end
  where key = @key and (@state = 'sent' or (state = 'sending' and claim = @claim))`;

/**
 * Runs a worker for each job. Resolves when `stopping` has aborted and each worker is between two rows.
 * @param {string | undefined} url
 * @param {Job[]} jobs
 * @param {AbortSignal} stopping
 */
export async function runWorkers(url, jobs, stopping) {
  if (!url) throw new Error("the store's URL is missing");
  if (new Set(jobs.map((job) => job.name)).size < jobs.length) throw new Error("each job needs a name of its own");
  if (!jobs.every((job) => job.name && typeof job.takesKeys === "boolean" && job.timeLimitSeconds >= 1)) {
    throw new Error("a job needs a name, takesKeys as true or false, and a time limit of at least 1 s");
  }

  const store = new pg.Pool({ connectionString: url, max: 4, connectionTimeoutMillis: 5000, query_timeout: 5000 });
  store.on("error", (error) => console.warn(`rows: the connection failed: ${error}`));
  // Node warns if many workers listen to one signal.
  await Promise.all(jobs.map((job) => work(store, job, AbortSignal.any([stopping]))));
  await store.end();
}

/** @type {(store: pg.Pool, job: Job, stopping: AbortSignal) => Promise<void>} */
async function work(store, job, stopping) {
  while (!stopping.aborted) {
    try {
      if (await poll(store, job, stopping)) continue;
    } catch (error) {
      console.warn(`${job.name}: the poll failed: ${error}`);
    }
    await sleep(1000, null, { signal: stopping }).catch(() => {});
  }
}

/**
 * Returns whether it found a row.
 * @type {(store: pg.Pool, job: Job, stopping: AbortSignal) => Promise<boolean>}
 */
async function poll(store, job, stopping) {
  const found = await ask(store, CLAIM, { job: job.name, takes_keys: job.takesKeys, limit: job.timeLimitSeconds });
  if (!found) return false;

  const { key, payload, planned_at: plannedAt, claim } = found;
  if (found.state !== "sending") {
    console.error(`${key}: its claim has run out, so the row is ${found.state}`);
    return true;
  }

  const state = await send(job, { key, payload, plannedAt });
  await record(store, { key, claim, state }, stopping);
  return true;
}

/**
 * Returns the row's next state.
 * @type {(job: Job, row: Row) => Promise<string>}
 */
async function send(job, row) {
  const ended = new AbortController();
  const overdue = sleep(job.timeLimitSeconds * 1000, null, { signal: ended.signal }).then(() => {
    throw new Error("the time limit has passed");
  });

  try {
    await Promise.race([overdue, (async () => job.send(row, ended.signal))()]);
    return "sent";
  } catch (error) {
    const mayRepeat = job.takesKeys || error instanceof NotTaken;
    console.error("%s: the call failed%s:", row.key, mayRepeat ? "" : ", so the row is doubtful", error);
    return mayRepeat ? "ready" : "doubtful";
  } finally {
    ended.abort();
  }
}

/**
 * Asks until the store answers, because only this worker knows the outcome.
 * @type {(store: pg.Pool, outcome: Record<string, string>, stopping: AbortSignal) => Promise<unknown>}
 */
async function record(store, outcome, stopping) {
  for (let tries = 1; ; tries++) {
    try {
      return await ask(store, RECORD, outcome);
    } catch (error) {
      console.warn(`${outcome.key}: the outcome ${outcome.state} is not recorded yet: ${error}`);
      if (stopping.aborted && tries >= 5) throw error;
      await sleep(1000);
    }
  }
}

/** @type {(store: pg.Pool, statement: string, values: Record<string, unknown>) => Promise<any>} */
async function ask(store, statement, values) {
  const filled = statement.replace(/@(\w+)/g, (_, name) => pg.escapeLiteral(String(values[name])));
  // One message is one transaction, so the timeout also works through PgBouncer and affects nobody else.
  const results = await store.query(`set local statement_timeout = '3s'; ${filled}`);
  return [results].flat().flatMap(({ rows }) => rows)[0];
}
