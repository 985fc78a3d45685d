// Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
// If it dies, another replica runs that tick again when the lease has run out.
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const JOB = "settle-invoices";
// With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
const PERIOD = "10 seconds";
// Longer than your slowest run. It is also how long a crash delays the tick.
const LEASE = "12 seconds";

const TAKE = `
  insert into jobs (name, next_tick, locked_until)
  values ($1, date_bin($2, now(), '2000-01-01 02:00Z'), now() + $3)
  on conflict (name) do update set locked_until = excluded.locked_until
  where jobs.next_tick <= now() and jobs.locked_until <= now()
  returning next_tick, next_tick + $2 <= now() as overdue`;
// The condition keeps a replica that has overstayed its lease from undoing later ticks.
const FINISH = `
  update jobs set next_tick = next_tick + $2, locked_until = now()
  where name = $1 and next_tick = $3`;

const pool = new pg.Pool({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 5000,
  query_timeout: 5000,
});
pool.on("error", console.error);

async function runDueTick() {
  const { rows } = await pool.query(TAKE, [JOB, PERIOD, LEASE]);
  if (rows.length === 0) return;
  const { next_tick: tick, overdue } = rows[0];
  if (overdue) console.warn(`the tick of ${tick.toISOString()} is more than a period late`);
  await pay(tick.getTime() / 1000);
  await pool.query(FINISH, [JOB, PERIOD, tick]);
}

// Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank.
async function pay(tick) {
  const response = await fetch(`${process.env.AEGIS_JOB_URL}/run?slot=${tick}`, {
    headers: { "Idempotency-Key": `${JOB}-${tick}` }, // "paid before" must count as success
    signal: AbortSignal.timeout(30_000),
  });
  if (!response.ok) throw new Error(`the bank answered ${response.status}`);
}

// A stop ends the loop, but lets the running job finish.
let stopping = false;
for (const stop of ["SIGTERM", "SIGINT"]) process.once(stop, () => (stopping = true));
while (!stopping) {
  await runDueTick().catch((error) => console.error(`${JOB} failed`, error));
  await sleep(1000);
}
await pool.end();
