import { worker } from "./job.mjs";
import { runWorkers } from "./rows.mjs";

const stopping = new AbortController();
for (const stop of ["SIGTERM", "SIGINT"]) process.on(stop, () => stopping.abort());

// Tells `aegis app test` that this replica is up, which shortens the test.
if (process.env.AEGIS_REPLICA) await fetch(`${process.env.AEGIS_JOB_URL}/ready`);

await runWorkers(process.env.DATABASE_URL, [worker], stopping.signal);
