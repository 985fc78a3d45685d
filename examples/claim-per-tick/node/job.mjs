import { runJobs } from "./ticks.mjs";

/** @type {import("./ticks.mjs").Job} */
const settleInvoices = {
  name: "settle-invoices",
  cron: process.env.SETTLE_CRON ?? "0 0 2 * * *",
  zone: "UTC",

  // Your work goes here. Under `aegis app test`, this pays at the lab's bank.
  // Use no client or proxy that retries, or one run can pay twice.
  async run(tick) {
    const slot = tick.getTime() / 1000;
    const response = await fetch(`${process.env.AEGIS_JOB_URL}/run?slot=${slot}`, {
      method: "POST",
      redirect: redirects(),
      signal: AbortSignal.timeout(60_000),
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
