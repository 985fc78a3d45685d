// Runs the jobs in $JOBS, or prints the next tick and its key for each line of $QUESTIONS.
import { once } from "node:events";
import { keyOf, next, runJobs } from "./ticks.mjs";

const { BANK_URL, JOBS = "", QUESTIONS, STORE_URL } = process.env;

const jobs = (QUESTIONS ?? JOBS).split("\n").map((line) => {
  const [name, cron, zone, lease, longestRun] = line.split("|");
  /** @type {(tick: Date, signal?: AbortSignal, key?: string) => Promise<void>} */
  const run = async (tick, signal, key = "") => {
    const url = `${BANK_URL}/${name}/run?slot=${tick.getTime() / 1000}`;
    const response = await fetch(url, { method: "POST", headers: { "Idempotency-Key": key }, signal });
    if (!response.ok) throw new Error(`${response.status}`);
    // This job waits until it is cancelled, and shows that by a second payment.
    if (name.startsWith("cancelled") && signal) {
      await once(signal, "abort");
      await fetch(url, { method: "POST" });
    }
  };
  return { name, cron, zone, leaseSeconds: Number(lease), longestRunSeconds: Number(longestRun), run };
});

if (QUESTIONS) {
  for (const job of jobs) {
    const tick = next(job, Number(job.name));
    console.log(`${tick} ${keyOf(job, tick)}`);
  }
} else {
  console.log(`clock: ${Date.now() / 1000}`);
  const stopping = new AbortController();
  process.on("SIGTERM", () => stopping.abort());
  await runJobs(STORE_URL, jobs, stopping.signal);
}
