/** Applies each customer's events once and in order. See docs/guides/outbox.md. */
import { connect } from "holdfast/client";
import postgres from "postgres";

const hf = connect();
const sql = postgres(); // PGHOST, PGUSER and so on

const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

/** @type {import("holdfast/client").Queue<{ customer: string, version: number, amount: number }>} */
const events = hf.queue("events");
await events.work(
  async ({ value: { customer, version, amount } }) => {
    // A restore of the cluster can lose events. Failing blocks the customer's later events.
    const [stored] = await sql`select version from statement where customer = ${customer}`;
    const expected = (stored?.version ?? 0) + 1;
    if (version > expected) throw new Error(`event ${expected} of ${customer} is missing`);
    // An event can arrive twice. The version makes the second delivery change nothing.
    const { count } = await sql`
      insert into statement values (${customer}, ${amount}, ${version})
      on conflict (customer) do update
        set balance = statement.balance + excluded.balance, version = excluded.version
        where statement.version < excluded.version`;
    console.log(`${customer} ${version} ${count === 1 ? "is applied" : "is a duplicate"}`);
  },
  { concurrency: 10, signal: stop.signal },
);
await sql.end();
await hf.close();
