import { NotTaken } from "./rows.mjs";

const NAME = "send-mails";
// With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
const REFUSALS = [400, 401, 403, 404, 422, 429];
// A refused connection, an unknown host or an untrusted certificate.
const UNREACHABLE = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UNABLE_TO_VERIFY_LEAF_SIGNATURE)$|CERT/;

/**
 * Call this in the transaction of your own change, so that both are stored or neither is.
 * @type {(transaction: import("pg").ClientBase, id: string, payload: string) => Promise<void>}
 */
export async function addMail(transaction, id, payload) {
  const sql = "insert into work_rows (job, key, payload) values ($1, $2, $3) on conflict (key) do nothing";
  await transaction.query(sql, [NAME, `${NAME}/${id}`, payload]);
}

/** @type {import("./rows.mjs").Job} */
export const worker = {
  name: NAME,
  // Whether the receiver ignores a second request with the same key.
  takesKeys: true,
  timeLimitSeconds: Number(process.env.MAILS_TIME_LIMIT_S ?? "20"),

  // Your call goes here. Under `aegis app test`, this sends to the lab's bank.
  // Use no client or proxy that retries. Only 2xx means taken.
  async send(row, signal) {
    const id = encodeURIComponent(row.key.slice(NAME.length + 1));
    const response = await fetch(`${process.env.AEGIS_JOB_URL}/run?item=${id}`, {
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

// Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
function redirects() {
  return process.env.FOLLOW_REDIRECTS === "true" ? "follow" : "manual";
}
