// Each replica takes jobs from a queue in Postgres. With the argument "setup", this stores the queue and its schedule.
import { PgBoss } from "pg-boss";

const { DATABASE_URL, AEGIS_JOB_URL } = process.env;

async function callLab(path) {
  const response = await fetch(AEGIS_JOB_URL + path);
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
}

// Both intervals are shortened for the test, from 60 s.
const boss = new PgBoss({ connectionString: DATABASE_URL, monitorIntervalSeconds: 5, superviseIntervalSeconds: 5 });
await boss.on("error", console.error).start();

if (process.argv.includes("setup")) {
  // Without heartbeats, the job of a dead worker would come back only after 15 minutes.
  await boss.createQueue("settle", { heartbeatSeconds: 10 });
  await boss.schedule("settle", "* * * * *");
  await boss.stop();
} else {
  await boss.work("settle", ([job]) => callLab(`/run?key=${job.id}`));
  process.once("SIGTERM", () => boss.stop().then(() => process.exit(0)));
  await callLab("/ready");
}
