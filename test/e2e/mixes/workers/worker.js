// The TypeScript client's worker. ../README.md describes the protocol.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";

const { MIX_CLIENT = "", MIX_OWNER = "", MIX_PROGRAMS = "", MIX_TTL_SECONDS } = process.env;
/** @type {typeof import("holdfast-client")} */
const client = createRequire(import.meta.url)(MIX_CLIENT);
const { barrier, cancelItem, connect, findItem, WaitTimeoutError } = client;

const ttlMs = Number(MIX_TTL_SECONDS) * 1000;
const hf = connect(process.argv[2], {
  owner: MIX_OWNER,
  ttlMs,
  timeoutMs: ttlMs,
  marginMs: 2_000,
  logger: console,
});

/** @type {(key: string, value: string) => (held: import("holdfast-client").Held) => unknown} */
const write = (key, value) => heldBy => hf.kv.put(`doc/${key}`, value, { heldBy });

/** @param {{ value: unknown }} item */
const report = ({ value }) => console.log(`event item/${String(value).split(" ", 1)[0]}`);

/** @type {Record<string, (key: string, value: string, id: number) => Promise<unknown>>} */
const STEPS = {
  lock: (key, value) => hf.lock(`lock-${key}`).run(write(key, value)),
  nested: (key, value) =>
    hf
      .lock(`outer-${key}`)
      .run(({ signal }) => hf.lock("inner").run(write(key, value), { signal })),
  async impatient(key, value, id) {
    const waitMs = 1 + (id % 50);
    const signal = AbortSignal.timeout(waitMs);
    try {
      await hf.lock(`lock-${key}`).run(write(key, value), id % 2 === 0 ? { waitMs } : { signal });
    } catch (error) {
      if (!(error instanceof WaitTimeoutError) && error !== signal.reason) throw error;
    }
  },
  readers: (key, value) =>
    key === "0"
      ? hf.lock("catalog").run(write("catalog", value))
      : hf.lock("catalog", { mode: "shared" }).run(() => hf.kv.get("doc/catalog")),
  semaphore: (key, value) => hf.semaphore("pool", { permits: 3 }).run(write(key, value)),
  async election(key, value) {
    const session = hf.session();
    try {
      await write(key, value)(await session.election(`leader-${key}`).campaign(value));
    } finally {
      await session.close();
    }
  },
  queue: (key, value) => hf.queue("mails").push(value, { group: key }),
  pipeline: (_, value) => hf.queue("orders").push(value),
  async tenants(tenant, value) {
    await hf.queue("hooks").configureTenants({ label: "tenant", maxClaimed: 2 });
    await hf.queue("hooks").push(value, { labels: { tenant } });
  },
  async debounce(group, value, id) {
    const options = /** @type {const} */ ({ group, dedupeKey: `${id}`, dedupeMode: "replace" });
    await hf.queue("index").push(`draft ${value}`, { ...options, delayMs: (id % 2) * ttlMs });
    await hf.queue("index").push(value, options);
  },
  async reminders(_, value, id) {
    const queue = hf.queue("reminders");
    const options = /** @type {const} */ ({ dedupeKey: `${id}`, dedupeMode: "untilFinished" });
    await queue.push(`draft ${value}`, { ...options, delayMs: (id % 2) * ttlMs });
    if (await findItem(queue, options.dedupeKey))
      await cancelItem(queue, options.dedupeKey, { includeRunning: true });
    // If the draft still held the key, this push would be dropped and the task would stall.
    await queue.push(value, options);
  },
  async priorities(tenant, value, id) {
    const queue = hf.queue("exports");
    await queue.configure({ priorityLabel: "urgency", keepDeadMs: 600_000 });
    await queue.configureTenants({ label: "tenant", maxClaimed: 1 });
    await queue.push(value, { labels: { tenant, urgency: ["high", "low"][id % 3] ?? "normal" } });
  },
  /** A fleet starts: each instance registers, and looks up the others. */
  async directory(key) {
    const prefix = `services/${key}/`;
    await hf.call("kv.range", { prefix, consistency: "serializable" });
    await Promise.all([
      ...Array.from({ length: 30 }, () => hf.call("kv.range", { prefix, keysOnly: true })),
      ...Array.from({ length: 4 }, (_, n) => hf.kv.put(`${prefix}${n}`, "x".repeat(17_000))),
    ]);
  },
  job: (_, value) => hf.kv.put("doc/draft", value),
  partitions: (key, value) => hf.kv.put(`inbox/${key}`, value),
  async watch(key, value) {
    const { revision } = await hf.kv.put(`feed/${key}`, value);
    for await (const _ of hf.kv.watch({ key: `feed/${key}`, from: revision })) return;
    throw new Error("the watch stopped before its first change");
  },
  async barrier(key, value, id) {
    const gate = barrier(hf, `gate/${id}`);
    await gate.close();
    await Promise.all([gate.wait(), hf.kv.put(`doc/${key}`, value).then(() => gate.open())]);
  },
  txn(_, value, id) {
    const values = [value, ...Array(id % 30).fill("small")];
    return hf.kv.txn({
      success: values.map((value, at) => ({ put: { key: `row/${at}`, value } })),
    });
  },
  async listing() {
    for await (const _ of hf.kv.list({ prefix: "doc/" }));
    await Promise.all([hf.call("lock.list", {}), hf.call("queue.list", {})]);
  },
};

/**
 * The background work of the programs. A rejection makes the process exit, which fails the mix.
 * @type {Record<string, () => Promise<unknown>>}
 */
const SERVICES = {
  queue: () => hf.queue("mails").work(report, { concurrency: 4, ttlMs }),
  pipeline() {
    const invoices = hf.queue("invoices");
    /** @param {{ value: unknown, signal: AbortSignal }} item */
    const bill = ({ value, signal }) =>
      hf.lock("ledger").run(() => invoices.push(value), { signal });
    return Promise.all([
      hf.queue("orders").work(bill, { concurrency: 3, ttlMs }),
      invoices.work(report, { ttlMs }),
    ]);
  },
  tenants: () => hf.queue("hooks").work(report, { concurrency: 12, ttlMs }),
  debounce: () => hf.queue("index").work(report, { concurrency: 3, ttlMs }),
  reminders: () => hf.queue("reminders").work(report, { concurrency: 2, ttlMs }),
  priorities: () => hf.queue("exports").work(report, { concurrency: 2, ttlMs }),
  job: () =>
    hf.schedule("publish", { cron: "* * * * * *" }).work(async () => {
      await hf.kv.put("doc/published", (await hf.kv.get("doc/draft"))?.value ?? "");
      console.log("event run");
    }),
  partitions: () =>
    hf.partitions("inboxes", { count: 3, settleMs: 200 }).work(async ({ index, signal }) => {
      for (; !signal.aborted; await pause(250)) {
        await hf.kv.delete(`inbox/${index}`);
        console.log(`event partition/${index}`);
      }
    }),
};

for (const program of MIX_PROGRAMS.split(",")) void SERVICES[program]?.();
console.log("ready");
for await (const line of createInterface(process.stdin)) {
  const [id, program = "", key = "", bytes] = line.split(" ");
  const step = STEPS[program];
  if (step === undefined) throw new Error(`there is no program "${program}"`);
  step(key, `${id} ${"x".repeat(Number(bytes))}`, Number(id)).then(
    () => console.log(`done ${id}`),
    error => console.log(`failed ${id} ${error}`),
  );
}
await hf.close();
process.exit(0);
