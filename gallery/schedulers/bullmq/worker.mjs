// Each replica declares the same job scheduler when it starts, and takes jobs from its queue.
import { Queue, Worker } from "bullmq";

const { REDIS_URL, AEGIS_JOB_URL } = process.env;
const connection = { url: REDIS_URL };

async function callLab(path) {
  const response = await fetch(AEGIS_JOB_URL + path);
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
}

const queue = new Queue("settle", { connection }).on("error", console.error);
await queue.upsertJobScheduler("every-10-s", { pattern: "*/10 * * * * *" });

// A job scheduler puts the planned time into `prevMillis`. Both timeouts are shortened for the test, from 30 s.
const settle = (job) => callLab(`/run?slot=${job.opts.prevMillis}`);
const worker = new Worker("settle", settle, { connection, lockDuration: 10_000, stalledInterval: 5_000 });
worker.on("error", console.error);

process.once("SIGTERM", () => worker.close().then(() => process.exit(0)));
await callLab("/ready");
