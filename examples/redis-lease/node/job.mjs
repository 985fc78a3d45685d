// Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
// If it dies, another replica runs that tick again when the lease has run out.
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { Mutex } from "redis-semaphore";

const JOB = "settle-invoices";
// With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
const PERIOD_S = 10;
const OFFSET_S = 2 * 3600;
// Longer than your slowest run. It is also how long a crash delays the tick.
const LEASE_S = 12;

const redis = new Redis(process.env.REDIS_URL, { commandTimeout: 5000, retryStrategy: () => 500 });
redis.on("error", console.error);

// Returns the first unfinished tick, if it is due by the clock of Redis.
async function dueTick() {
  const now = Number((await redis.time())[0]);
  await redis.zadd("next-tick", "NX", now - ((now - OFFSET_S) % PERIOD_S), JOB);
  const tick = Number((await redis.zscore("next-tick", JOB)) ?? Infinity);
  if (tick + PERIOD_S <= now) console.warn(`the tick of ${tick} is more than a period late`);
  return tick <= now ? tick : null;
}

async function runDueTick() {
  // The lease is not renewed, so a job that hangs cannot block the other replicas for good.
  const lock = new Mutex(redis, JOB, { lockTimeout: LEASE_S * 1000, refreshInterval: 0, acquireAttemptsLimit: 1 });
  if ((await dueTick()) === null || !(await lock.tryAcquire())) return;
  try {
    // Read the tick again, because another replica may have finished it just now.
    const tick = await dueTick();
    if (tick === null) return;
    await pay(tick);
    // GT keeps a replica that has overstayed its lease from undoing later ticks.
    await redis.zadd("next-tick", "GT", tick + PERIOD_S, JOB);
  } finally {
    await lock.release();
  }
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
redis.disconnect();
