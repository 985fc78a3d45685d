// Runs the jobs in $JOBS, or prints the next tick for each line of $QUESTIONS.
import { next, runJobs } from "./ticks.mjs";

const { AEGIS_JOB_URL, JOBS = "", QUESTIONS, STORE_URL } = process.env;

const jobs = (QUESTIONS ?? JOBS).split("\n").map((line) => {
  const [name, cron, zone, lease, longestRun] = line.split("|");
  /** @type {(tick: Date, signal?: AbortSignal) => Promise<void>} */
  const run = async (tick, signal) => {
    const response = await fetch(`${AEGIS_JOB_URL}/${name}?slot=${tick.getTime() / 1000}`, { method: "POST", signal });
    if (!response.ok) throw new Error(`${response.status}`);
  };
  return { name, cron, zone, leaseSeconds: Number(lease), longestRunSeconds: Number(longestRun), run };
});

if (QUESTIONS) {
  for (const job of jobs) console.log(`${next(job, Number(job.name))}`);
} else {
  const stopping = new AbortController();
  process.on("SIGTERM", () => stopping.abort());
  await runJobs(STORE_URL, jobs, stopping.signal);
}
