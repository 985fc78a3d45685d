import pg from "pg";
import { NotTaken, runWorkers } from "./rows.mjs";
import { runJobs } from "./ticks.mjs";

const NAME = "pay-merchants";
// With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
const REFUSALS = [400, 401, 403, 404, 422, 429];
// A refused connection, an unknown host or an untrusted certificate.
const UNREACHABLE = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UNABLE_TO_VERIFY_LEAF_SIGNATURE)$|CERT/;
// Your query goes here. The tick only adds rows, so repeating it does no harm: a row that exists
// keeps its amount.
const ADD_ROWS = `
  insert into work_rows (job, key, payload, planned_at)
  select $1, $2 || '/' || id, json_build_object('merchant', id, 'cents', payout_cents), $3
  from merchants
  on conflict (key) do nothing`;

const url = process.env.DATABASE_URL;
const db = new pg.Pool({ connectionString: url, connectionTimeoutMillis: 5000, query_timeout: 60_000 });
db.on("error", (error) => console.warn(`${NAME}: the connection failed: ${error}`));

/** @type {import("./ticks.mjs").Job} */
const addRows = {
  name: NAME,
  cron: process.env.PAYOUTS_CRON ?? "0 0 2 * * *",
  zone: "UTC",
  // How long a crash delays the tick.
  leaseSeconds: Number(process.env.PAYOUTS_LEASE_S ?? "60"),
  longestRunSeconds: 300,

  async run(tick, _signal, key) {
    await db.query(ADD_ROWS, [NAME, key, tick]);
  },
};

/** @type {import("./rows.mjs").Job} */
const worker = {
  name: NAME,
  // Whether the receiver ignores a second request with the same key.
  takesKeys: true,
  timeLimitSeconds: Number(process.env.PAYOUTS_TIME_LIMIT_S ?? "20"),

  // Your call goes here. Under `aegis app test`, this sends to the lab's bank.
  // Use no client or proxy that retries. Only 2xx means taken.
  async send(row, signal) {
    const merchant = row.key.slice(row.key.indexOf("/") + 1);
    const query = `slot=${row.plannedAt.getTime() / 1000}&item=${encodeURIComponent(merchant)}`;
    const response = await fetch(`${process.env.AEGIS_JOB_URL}/run?${query}`, {
      method: "POST",
      headers: { "Idempotency-Key": encodeURIComponent(row.key) },
      body: row.payload,
      redirect: redirects(),
      signal,
    }).catch((error) => {
      const code = error.cause?.code;
      throw UNREACHABLE.test(code) ? new NotTaken(`the receiver cannot be reached: ${code}`) : error;
    });

    const answer = `the receiver answered ${response.status}`;
    if (REFUSALS.includes(response.status)) throw new NotTaken(answer);
    if (!response.ok) throw new Error(answer);
  },
};

const stopping = new AbortController();
for (const stop of ["SIGTERM", "SIGINT"]) process.on(stop, () => stopping.abort());
await reportReady();
await Promise.all([runJobs(url, [addRows], stopping.signal), runWorkers(url, [worker], stopping.signal)]);
await db.end();

// Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
function redirects() {
  return process.env.FOLLOW_REDIRECTS === "true" ? "follow" : "manual";
}

// Tells `aegis app test` that this replica is up, which shortens the test.
async function reportReady() {
  if (process.env.AEGIS_REPLICA) await fetch(`${process.env.AEGIS_JOB_URL}/ready`);
}
