// Runs each tick at most once. The replica that inserts the tick's row runs it, and nobody ever retries.
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const JOB = "settle-invoices";
// With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
const PERIOD = "10 seconds";

const CLAIM = `
  insert into claims (job, tick) values ($1, date_bin($2, now(), '2000-01-01 02:00Z'))
  on conflict do nothing
  returning tick, (select max(tick) from claims where job = $1 and finished) + $2 < tick as missed`;

const pool = new pg.Pool({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 5000,
  query_timeout: 5000,
});
pool.on("error", console.error);

async function runDueTick() {
  const { rows } = await pool.query(CLAIM, [JOB, PERIOD]);
  if (rows.length === 0) return;
  const { tick, missed } = rows[0];
  if (missed) console.error(`the tick before ${tick.toISOString()} was missed or has not finished`);
  await pay(tick.getTime() / 1000);
  await pool.query("update claims set finished = true where job = $1 and tick = $2", [JOB, tick]);
}

// Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank.
async function pay(tick) {
  const response = await fetch(`${process.env.AEGIS_JOB_URL}/run?slot=${tick}`, {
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
