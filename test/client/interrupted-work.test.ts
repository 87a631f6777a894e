/** What the caller of a worker learns about a function that was told to stop. */
import { LockLostError, StuckError } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";
import { Cluster } from "./cluster.js";

const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise(resolve => signal.addEventListener("abort", () => resolve()));

test("a handler that returns after a missed deadline is reported, and its item is repeated", async () => {
  const t = await begin();
  const worker = t.connect();
  const stop = new AbortController();
  const attempts: number[] = [];
  const errors: unknown[] = [];
  await t.connect().queue("jobs").push(1);
  const work = worker.queue("jobs").work(
    async ({ attempt, signal }) => {
      if (attempts.push(attempt) > 1) return stop.abort();
      t.loseKeepAlives(worker, true);
      await aborted(signal);
      t.loseKeepAlives(worker, false);
    },
    { signal: stop.signal, ttlMs: 5_000, onError: error => errors.push(error) },
  );
  await t.until(work);
  expect(attempts).toEqual([1, 2]);
  expect(errors).toEqual([expect.any(LockLostError)]);
});

test("an item whose handler always throws after a missed deadline ends up dead", async () => {
  const t = await begin();
  const worker = t.connect();
  const queue = t.connect().queue("jobs");
  const stop = new AbortController();
  const attempts: number[] = [];
  await queue.configure({ maxAttempts: 2 });
  await queue.push(1);
  const work = worker.queue("jobs").work(
    async ({ attempt, signal }) => {
      if (attempts.push(attempt) === 2) stop.abort();
      t.loseKeepAlives(worker, true);
      await aborted(signal);
      t.loseKeepAlives(worker, false);
      throw signal.reason;
    },
    { signal: stop.signal, ttlMs: 5_000, onError() {} },
  );
  await t.until(work);
  expect(attempts).toEqual([1, 2]);
  expect(await queue.inspect()).toMatchObject({ dead: 1 });
});

test("a handler that blocks the event loop into the margin of maxRunMs has finished", async () => {
  const cluster = new Cluster();
  const stop = new AbortController();
  const sent: string[] = [];
  cluster.scripts["queue.claim"] = request =>
    request.ok({
      items: [{ id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 }],
      deadline: { reason: "overdue", inMs: 5_000, afterRequestMs: 5_000 },
    });
  for (const op of ["queue.ack", "queue.nack"] as const)
    cluster.scripts[op] = request => {
      sent.push(op);
      request.ok({});
    };
  const handle = (): void => {
    stop.abort();
    cluster.stall(4_300);
  };
  await cluster.outcome(cluster.connect().queue("jobs").work(handle, { signal: stop.signal }));
  expect(sent).toEqual(["queue.ack"]);
});

test("a run that is marked as done after a missed deadline is not reported as lost", async () => {
  const t = await begin();
  const worker = t.connect({ ttlMs: 5_000 });
  const stop = new AbortController();
  const errors: unknown[] = [];
  const states: string[] = [];
  const schedule = worker.schedule("report", { every: "10s" });
  const work = schedule.work(
    async run => {
      stop.abort();
      t.loseKeepAlives(worker, true);
      await aborted(run.signal);
      await run.done();
    },
    { signal: stop.signal, onError: error => errors.push(error) },
  );
  await t.until(work);
  expect(errors).toEqual([]);
  for await (const { state } of schedule.runs()) states.push(state);
  expect(states).toEqual(["done"]);
});

const forever = (): Promise<void> => new Promise(() => {});

test("a stuck handler is reported once, and the worker continues with its other handler", async () => {
  const t = await begin();
  const queue = t.connect().queue<string>("jobs");
  const stop = new AbortController();
  const errors: unknown[] = [];
  await queue.configure({ maxRunMs: 1_000, maxAttempts: 1 });
  await queue.push("hangs");
  await queue.push("last", { delayMs: 20_000 });
  const work = queue.work(({ value }) => (value === "hangs" ? forever() : stop.abort()), {
    concurrency: 2,
    ttlMs: 3_000,
    signal: stop.signal,
    onError: (error, { value }) => errors.push(error, value),
  });
  await t.until(work);
  expect(errors).toEqual([expect.any(StuckError), "hangs"]);
});

test("a leader that outlives its term is logged", async () => {
  const t = await begin();
  const log: string[] = [];
  const hf = t.connect({ ttlMs: 3_000, logger: { warn: line => log.push(line) } });
  void hf.election("e").runWhileLeading("me", forever);
  await t.advance(500);
  t.loseKeepAlives(hf, true);
  await t.advance(6_000);
  expect(log.join()).toMatch(/the function for e \(token \d+\) is stuck/);
});

test("closing a session keeps its lock until the function has stopped", async () => {
  const t = await begin();
  const hf = t.connect();
  const session = hf.session();
  const run = session.lock("a").run(async held => {
    void session.close();
    expect(held.signal.aborted).toBe(true);
    await hf.kv.put("flushed", "yes", { heldBy: held });
  });
  await expect(t.until(run)).rejects.toBeInstanceOf(LockLostError);
  expect(await hf.kv.get("flushed")).not.toBeNull();
});

test("an item that cannot be decoded is logged if onError fails on its missing value", async () => {
  const t = await begin();
  const log: string[] = [];
  const hf = t.connect({ logger: { warn: line => log.push(line) } });
  await hf.call("queue.push", { name: "jobs", value: "{" });
  const queue = hf.queue<{ id: string }>("jobs");
  await t.until(queue.work(() => {}, { untilEmpty: true, onError: (_, { value }) => value.id }));
  expect(log.join()).toContain("cannot be decoded");
});

test("an item that cannot be decoded is logged if an async onError rejects", async () => {
  const t = await begin();
  const log: string[] = [];
  const hf = t.connect({ logger: { warn: line => log.push(line) } });
  await hf.call("queue.push", { name: "jobs", value: "{" });
  const queue = hf.queue<{ id: string }>("jobs");
  await t.until(
    queue.work(() => {}, { untilEmpty: true, onError: async (_, { value }) => value.id }),
  );
  expect(log.join()).toContain("cannot be decoded");
});

test("a handler that close() stops through its own lock is not acknowledged", async () => {
  const t = await begin();
  const hf = t.connect();
  const queue = t.connect().queue("jobs");
  await queue.push(1);
  const work = hf.queue("jobs").work(async () => aborted((await hf.lock("a").acquire()).signal));
  await t.advance(500);
  await t.until(Promise.all([hf.close(), work]));
  expect(await queue.inspect()).toMatchObject({ ready: 1 });
});

test("a leader starts no new term while close() waits for another function", async () => {
  const t = await begin();
  const hf = t.connect();
  let terms = 0;
  void hf.lock("slow").run(forever);
  const leading = hf.election("e").runWhileLeading("me", ({ signal }) => {
    terms += 1;
    return aborted(signal);
  });
  await t.advance(500);
  await t.until(Promise.all([hf.close(), leading]));
  expect(terms).toBe(1);
});

test("a handler that gives up after a failed extension is not acknowledged", async () => {
  const cluster = new Cluster();
  const stop = new AbortController();
  const sent: string[] = [];
  cluster.scripts["queue.claim"] = request =>
    request.ok({
      items: [{ id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 }],
      deadline: { reason: "overdue", inMs: 500, afterRequestMs: 500 },
    });
  cluster.scripts["queue.extend"] = () => stop.abort();
  for (const op of ["queue.ack", "queue.nack"] as const)
    cluster.scripts[op] = request => {
      sent.push(op);
      request.ok({});
    };
  const queue = cluster.connect().queue("jobs");
  const options = { signal: stop.signal };
  void queue.work(item => item.extend({ timeoutMs: 500 }).catch(String), options);
  await cluster.advance(2_000);
  expect(sent).toEqual(["queue.nack"]);
});

test("close() gives the whole margin to a holder that waited through an outage", async () => {
  const t = await begin();
  const other = t.connect().lock("a");
  const first = await other.acquire();
  const hf = t.connect({ ttlMs: 6_000, marginMs: 3_000 });
  void hf.lock("a").run(forever);
  await t.advance(100);
  t.loseKeepAlives(hf, true);
  await t.until(aborted(hf.signal));
  t.loseKeepAlives(hf, false);
  await t.advance(4_000);
  await first.release();
  await t.advance(100);
  const closing = hf.close();
  await t.advance(2_500);
  expect(await other.tryAcquire()).toBeNull();
  await t.until(closing);
});
