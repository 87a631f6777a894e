/**
 * What is released, and what callers and callbacks still get, when a client is closed. A rejection
 * that nobody catches ends the process, so each release must have been sent before.
 */
import { once } from "node:events";
import { afterEach, describe, expect, test } from "vitest";
import type { Client } from "../../clients/typescript/core/index.js";
import { Cluster, watchFate } from "./cluster.js";
import { type FunctionKind, MARGIN_MS, RunningWork, rowsOf } from "./running-work.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

/** Notes the order of rejections and of what the node receives. */
function recorder() {
  cluster = new Cluster();
  const order: string[] = [];
  const revoke = cluster.scripts["lease.revoke"];
  cluster.scripts["lease.revoke"] = request => {
    order.push(`revoked ${String(request.params.lease)}`);
    revoke?.(request);
  };
  const note = (name: string, promise: Promise<unknown>): void =>
    void promise.then(
      () => order.push(`${name} resolved`),
      () => order.push(`${name} rejected`),
    );
  return { client: cluster.connect(), order, note };
}

/** A client that holds a lock, so that the next request for it waits. */
async function holding(client: Client): Promise<void> {
  await cluster.outcome(client.lock("held").acquire());
  cluster.scripts["lock.acquire"] = () => {};
  cluster.scripts["election.campaign"] = () => {};
  cluster.scripts["queue.claim"] = () => {};
}

describe("closing a client", () => {
  test("releases its locks before it rejects what waits", async () => {
    const { client, order, note } = recorder();
    await holding(client);
    note("wait", client.lock("busy").acquire());
    note("wait without a lease", client.session().lock("busy").acquire());
    await cluster.settle();
    void client.close();
    await cluster.advance(10);
    expect(order.slice(0, 2).sort()).toEqual(["revoked a1", "revoked a2"]);
    expect(order.slice(2).sort()).toEqual(["wait rejected", "wait without a lease rejected"]);
  });

  test("has sent the releases when a holder's signal fires", async () => {
    const { client, order } = recorder();
    const held = await cluster.outcome(client.lock("held").acquire());
    held.signal.addEventListener("abort", () => order.push("signal"));
    void client.close();
    expect(order).toEqual(["revoked a1", "signal"]);
  });

  test("rejects a request for the first lease last, too", async () => {
    const { client, order, note } = recorder();
    await holding(client);
    cluster.scripts["lease.grant"] = () => {};
    note("wait", client.session().lock("busy").acquire());
    await cluster.settle();
    void client.close();
    await cluster.settle();
    expect(order).toEqual(["revoked a1"]);
    await cluster.advance(2000);
    expect(order).toEqual(["revoked a1", "wait rejected"]);
  });

  test("gives back the items of a cancelled claim, and then ends queue.work without an error", async () => {
    const { client, order, note } = recorder();
    await holding(client);
    note(
      "work",
      client.queue("jobs").work(() => {}),
    );
    note("wait", client.lock("busy").acquire());
    await cluster.settle();
    void client.close();
    await cluster.settle();
    expect(order).toEqual([]);
    cluster.scripts["queue.nack"] = request => {
      order.push("given back");
      request.ok({});
    };
    const item = { id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 };
    cluster.node.last("queue.claim").ok({ items: [item] });
    await cluster.settle();
    expect(order[0]).toBe("given back");
    expect(order.slice(1, 3).sort()).toEqual(["revoked a1", "revoked a2"]);
    expect(order.slice(3).sort()).toEqual(["wait rejected", "work resolved"]);
  });

  test("ends runWhileLeading without an error, while it leads and while it waits", async () => {
    for (const leads of [true, false]) {
      const { client, order, note } = recorder();
      if (!leads) await holding(client);
      const untilLost = (signal: AbortSignal) =>
        new Promise<void>((_, reject) =>
          signal.addEventListener("abort", () => reject(signal.reason)),
        );
      note(
        "term",
        client.election("leader").runWhileLeading("me", ({ signal }) => untilLost(signal)),
      );
      await cluster.settle();
      void client.close();
      await cluster.advance(10);
      expect(order).toEqual(["revoked a1", "term resolved"]);
      await cluster.close();
    }
  });

  test("is no way to start these: a closed client refuses them", async () => {
    const { client } = recorder();
    void client.close();
    await cluster.settle();
    const closed = { message: "this client is closed; create a new one" };
    await expect(client.queue("jobs").work(() => {})).rejects.toMatchObject(closed);
    await expect(
      client.election("leader").runWhileLeading("me", async () => {}),
    ).rejects.toMatchObject(closed);
  });
});

describe("closing a client with work in progress", () => {
  test.for(
    rowsOf({
      hold: "lease.revoke, told revoked | heldToTheEnd false",
      "lock function": "told revoked | lock.release, lease.revoke, rejected revoked",
      leader: "told revoked | election.resign, lease.revoke, resolved",
      partition: "told HandOverAsked, partition.leave | lock.release, lease.revoke, resolved",
      item: "told revoked | queue.nack return, onError revoked, lease.revoke, resolved",
      run: "told revoked | lock.release, lease.revoke, resolved",
      tick: "told revoked | rejected revoked, lease.revoke",
    }),
  )("%s: close() waits for a function, whose return is no success", async ([kind, trace]) => {
    // The option does not apply, because the function watches its signal.
    const work = await RunningWork.start(kind, { finishOnClose: true });
    const closed = watchFate(work.client.close());
    const before = await work.after(MARGIN_MS - 1);
    expect("value" in closed).toBe(kind === "hold");
    work.finish();
    expect(`${before} | ${await work.after(0)}`).toBe(trace);
    expect(closed).toHaveProperty("value");
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "lock.release, lease.revoke, rejected revoked",
      leader: "election.resign, lease.revoke, resolved",
      partition: "lock.release, lease.revoke, resolved",
      item: "onError revoked, queue.nack return, lease.revoke, resolved",
      run: "lock.release, lease.revoke, resolved",
      tick: "rejected revoked, lease.revoke",
    }),
  )("%s: a function that obeys close() by throwing has not failed", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    void work.client.close();
    await work.after(0);
    work.abort();
    expect(await work.after(0)).toBe(trace);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "stuck, lease.revoke",
      leader: "stuck, lease.revoke",
      partition: "stuck, onError StuckError, lease.revoke, resolved",
      item: "stuck, onError StuckError, queue.nack return, lease.revoke",
      run: "stuck, onError StuckError, lease.revoke",
      tick: "stuck, lease.revoke",
    }),
  )("%s: close() gives up on a function after the margin", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    const closed = watchFate(work.client.close());
    await work.after(MARGIN_MS - 1);
    expect(await work.after(1)).toBe(trace);
    expect(closed).toHaveProperty("value");
    expect(work.hold.remainingMs).toBe(0);
  });

  // A revocation that took effect first would repeat finished work, or cost the item an attempt.
  test.for([
    ["item", true, "queue.ack"],
    ["item", false, "queue.nack return"],
    ["run", true, "slot.finish done"],
  ] as const)("%s, finishOnClose %s: the revocation waits for the outcome", async row => {
    const [kind, finishOnClose, outcome] = row;
    const work = await RunningWork.start(kind, { finishOnClose, isUnaware: true });
    const respond = work.withholdResponses();
    void work.client.close();
    await work.after(100);
    work.finish();
    expect(await work.after(999)).toBe(outcome);
    respond();
    expect(await work.after(0)).toMatch(/lease.revoke, resolved$/);
  });

  test.for([
    ["item", "queue.ack"],
    ["run", "slot.finish"],
    ["tick", "slot.finish"],
  ] as const)("%s: the revocation does not overtake the retry of an earlier outcome", async row => {
    const [kind, op] = row;
    for (const hasOtherFunction of [false, true]) {
      const work = await RunningWork.start(kind);
      const { cluster, client } = work;
      cluster.scripts["lock.acquire"] = request => cluster.grant(request);
      if (hasOtherFunction)
        watchFate(client.lock("other").run(({ signal }) => once(signal, "abort")));
      const respond = work.withholdResponses();
      work.finish();
      await work.after(0);
      const closed = watchFate(client.close());
      expect(await work.after(100)).not.toMatch("lease.revoke");
      cluster.node.last(op).fail("UNAVAILABLE");
      const trace = await work.after(500);
      expect(trace).toMatch(op);
      expect(trace).not.toMatch("lease.revoke");
      respond();
      expect(await work.after(0)).toMatch("lease.revoke");
      await work.after(2000);
      expect(closed).toHaveProperty("value");
    }
  });

  test.for(["item", "run"] as const)("%s: finishOnClose records no early end", async kind => {
    for (const cause of ["it throws", "a lock is held"]) {
      const work = await RunningWork.start(kind, { finishOnClose: true, isUnaware: true });
      work.cluster.scripts["lock.acquire"] = request => work.cluster.grant(request);
      // The function may watch that lock's signal instead of its own.
      if (cause !== "it throws") await work.cluster.outcome(work.client.lock("other").acquire());
      void work.client.close();
      await work.after(100);
      if (cause === "it throws") work.fail();
      else work.finish();
      expect(await work.after(0), cause).toMatch(/queue.nack return|lock.release/);
    }
  });

  test("a leader that fails during close() is not repeated, and its error is kept", async () => {
    const work = await RunningWork.start("leader");
    void work.client.close();
    await work.after(0);
    work.fail();
    expect(await work.after(0)).toBe("election.resign, lease.revoke, rejected RangeError");
  });

  test("the revocation waits until the item of a hanging handler has been given back", async () => {
    const work = await RunningWork.start("item");
    const respond = work.withholdResponses();
    void work.client.close();
    expect(await work.after(MARGIN_MS + 999)).toMatch(/queue.nack return$/);
    respond();
    expect(await work.after(0)).toMatch(/^lease.revoke/);
  });

  test("by default, an unaware run that returns during close() is abandoned", async () => {
    const work = await RunningWork.start("run", { isUnaware: true });
    void work.client.close();
    await work.after(100);
    work.finish();
    expect(await work.after(0)).toBe("lock.release, lease.revoke, resolved");
  });
});

describe("after close() or an abort", () => {
  const changes = [1, 2, 3].map(n => ({
    kind: "put",
    key: `a/${n}`,
    value: "v",
    createRevision: 10 + n,
    modRevision: 10 + n,
    version: 1,
  }));

  /** Reads a watch, and calls `onFirst` at the first change of three that arrive together. */
  async function reading(onFirst: (client: Client, stop: AbortController) => void) {
    cluster = new Cluster();
    cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
    const client = cluster.connect();
    const stop = new AbortController();
    const seen: string[] = [];
    const read = async (): Promise<void> => {
      for await (const { key } of client.kv.watch({ prefix: "a/", signal: stop.signal })) {
        seen.push(key);
        if (seen.length === 1) onFirst(client, stop);
      }
    };
    const fate = watchFate(read());
    await cluster.settle();
    cluster.node.last("watch.start").event("watch", { revision: 13, changes });
    await cluster.advance(2000);
    return { seen, fate };
  }

  test("a watch delivers nothing that has arrived before", async () => {
    const aborted = await reading((_, stop) => stop.abort("enough"));
    expect(aborted).toEqual({ seen: ["a/1"], fate: { error: "enough" } });
    await cluster.close();
    const closed = await reading(client => void client.close());
    expect(closed.seen).toEqual(["a/1"]);
    expect(closed.fate.error).toMatchObject({ message: "this client is closed; create a new one" });
  });

  test("a live map calls no callback any more", async () => {
    cluster = new Cluster();
    cluster.scripts["kv.range"] = request => request.ok({ records: [], revision: 10 });
    cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
    const map = await cluster.outcome(cluster.connect().kv.live({ prefix: "a/" }));
    let calls = 0;
    for (let n = 0; n < 2; n += 1)
      map.onChange(() => {
        calls += 1;
        map.close();
      });
    await cluster.settle();
    const start = cluster.node.last("watch.start");
    for (const change of changes)
      start.event("watch", { revision: change.modRevision, changes: [change] });
    await cluster.settle();
    expect(calls).toBe(1);
    expect([map.size, map.revision]).toEqual([1, 11]);
  });

  test("a cancelled lock request reports no position", async () => {
    cluster = new Cluster();
    cluster.scripts["lock.acquire"] = () => {};
    const positions: number[] = [];
    const stop = new AbortController();
    const onWaiting = ({ position }: { readonly position: number }) => positions.push(position);
    const options = { signal: stop.signal, onWaiting };
    watchFate(cluster.connect().lock("busy").acquire(options));
    await cluster.settle();
    const request = cluster.node.last("lock.acquire");
    request.event("position", { position: 2, holders: [] });
    await cluster.settle();
    stop.abort();
    request.event("position", { position: 1, holders: [] });
    await cluster.settle();
    expect(positions).toEqual([2]);
  });
});
