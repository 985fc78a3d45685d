// Adds a mail twice in a transaction that commits, and another in one that rolls back.
import pg from "pg";
import { addMail } from "./job.mjs";

const db = new pg.Client(process.env.DATABASE_URL);
await db.connect();

await db.query("begin");
await addMail(db, "kept", "it's 100% ü");
await addMail(db, "kept", "again");
await db.query("commit");

await db.query("begin");
await addMail(db, "dropped", "");
await db.query("rollback");

await db.end();
