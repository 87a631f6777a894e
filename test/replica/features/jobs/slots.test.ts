import { describe, expect, it } from "vitest";
import { type Client, Cluster } from "../../cluster.js";

const TTL = 10_000;
const RUN = { job: "report", slot: 1_700_000_000_000 };

const claim = (client: Client, more: object = {}, context: object = {}) =>
  client.call("slot.claim", { ...RUN, ttlMs: TTL, ...more }, context);

describe("a claim", () => {
  it.each([1, 2])("with a private lease has that lease's TTL, requested from node %d", node => {
    const s = new Cluster(3);
    const first = s.result(claim(s.client(node)));
    expect(first).toMatchObject({ ttlMs: TTL, waitedMs: 0 });
    if (!("remainingMs" in first)) throw new Error("not granted");
    expect(first.remainingMs).toBeGreaterThan(TTL - 500);
    expect(first.remainingMs).toBeLessThanOrEqual(TTL);
  });

  it("repeated under its key is the same one, with the remaining time", () => {
    const s = new Cluster(3);
    const once = { idempotencyKey: "claim-1" };
    const first = s.result(claim(s.client(2), {}, once));
    s.loop.advance(TTL / 2);
    const again = s.result(claim(s.client(3), {}, once));
    expect(again).toMatchObject({ key: "key" in first ? first.key : "", ttlMs: TTL });
    if (!("remainingMs" in again)) throw new Error("not granted");
    expect(again.remainingMs).toBeGreaterThan(0);
    expect(again.remainingMs).toBeLessThanOrEqual(TTL / 2 + 500);
  });

  it("repeated under its key when it is over is refused by name", () => {
    const s = new Cluster(3);
    const once = { idempotencyKey: "claim-1" };
    const granted = s.result(claim(s.client(2), {}, once));
    if (!("key" in granted)) throw new Error("not granted");
    s.result(s.client(1).call("slot.finish", { key: granted.key, outcome: "done" }));
    const again = claim(s.client(3), {}, once);
    expect(s.code(again)).toBe("NOT_HELD");
    expect(again.outcome).toMatchObject({ failure: { details: { reason: "released" } } });
    expect(s.code(claim(s.client(3)))).toBe("SLOT_CLOSED");
  });
});

describe("the runs of a job", () => {
  const list = (s: Cluster, more: object = {}) =>
    s.result(s.client(2).call("slot.list", { job: "report", ...more }, {}));

  it("are listed with their claimants, duration and outcome", () => {
    const s = new Cluster(3);
    const run = (slot: number, more: object = {}): string => {
      const granted = s.result(claim(s.client(1), { slot, owner: `web${slot}`, ...more }));
      s.loop.advance(2_000);
      return "key" in granted ? granted.key : "";
    };
    const finish = (key: string, outcome: "done" | "failed", note?: string) =>
      s.result(
        s.client(1).call("slot.finish", { key, outcome, ...(note === undefined ? {} : { note }) }),
      );
    finish(run(10), "done", "42 pages");
    finish(run(20), "failed", "disk full");
    s.result(s.client(1).call("lock.release", { key: run(30, { onAbandon: "close" }) }));
    const key = run(40);
    s.result(s.client(1).call("lock.annotate", { key, progress: "page 7" }));
    run(5);
    s.result(claim(s.client(1), { job: "report/eu", slot: 50 }));
    const { runs, more } = list(s);
    expect(more).toBe(false);
    expect(runs).toMatchObject([
      { slot: 40, state: "running", owner: "web40", progress: "page 7" },
      { slot: 30, state: "abandoned", owner: "web30" },
      { slot: 20, state: "failed", owner: "web20", note: "disk full" },
      { slot: 10, state: "done", owner: "web10", note: "42 pages" },
      { slot: 5, state: "running", owner: "web5" },
    ]);
    for (const { heldMs = 0 } of runs) expect(heldMs).toBeGreaterThan(1_500);
    const pages = [list(s, { limit: 2 }), list(s, { limit: 2, before: 30 })];
    expect(pages.map(page => page.runs.map(({ slot }) => slot))).toEqual([
      [40, 30],
      [20, 10],
    ]);
    expect(pages.map(page => page.more)).toEqual([true, true]);
    expect(list(s, { before: 5 })).toMatchObject({ runs: [], more: false });
  });
});
