import { runJobs } from "./ticks.mjs";

/** @type {import("./ticks.mjs").Job} */
const settleInvoices = {
  name: "settle-invoices",
  cron: process.env.SETTLE_CRON ?? "0 0 2 * * *",
  zone: "UTC",
  // How long a crash delays the tick.
  leaseSeconds: Number(process.env.SETTLE_LEASE_S ?? "60"),
  longestRunSeconds: 300,

  // Your work goes here. Under `aegis app test`, this pays at the lab's bank.
  // A tick can run again. Only 2xx means paid: a 409 may be a payment in progress.
  async run(tick, signal, key) {
    const slot = tick.getTime() / 1000;
    const response = await fetch(`${process.env.AEGIS_JOB_URL}/run?slot=${slot}`, {
      method: "POST",
      headers: { "Idempotency-Key": key },
      redirect: redirects(),
      signal,
    });
    if (!response.ok) throw new Error(`the bank answered ${response.status}`);
  },
};

const stopping = new AbortController();
for (const stop of ["SIGTERM", "SIGINT"]) process.on(stop, () => stopping.abort());
await reportReady();
await runJobs(process.env.DATABASE_URL, [settleInvoices], stopping.signal);

// Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
function redirects() {
  return process.env.FOLLOW_REDIRECTS === "true" ? "follow" : "manual";
}

// Tells `aegis app test` that this replica is up, which shortens the test.
async function reportReady() {
  if (process.env.AEGIS_REPLICA) await fetch(`${process.env.AEGIS_JOB_URL}/ready`);
}
