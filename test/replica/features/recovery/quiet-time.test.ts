/**
 * No operation grants anything in the quiet time after a restore. The control for each call is the
 * same call after that time.
 */
import {
  OPERATION_NAMES,
  OPERATION_TABLE,
  type OperationName,
  type ResultOf,
} from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { EXAMPLES } from "../../../api/operation-examples.js";
import { Cluster } from "../../cluster.js";
import { fieldsOf, pathsTo } from "./fields.js";
import { BACKUP, type Call, RestoredHoldings, TTL_MS } from "./holdings.js";
import { type Calls, inEachBranch, RELEASING, rowsOf } from "./old-calls.js";

const QUIET_MS = 3_000;
/** The leader writes the entry that ends the quiet time at one of its next ticks. */
const PAST_QUIET_MS = QUIET_MS + 200;
const { locks, contested, claim } = BACKUP;
const [lease, ttlMs, waitMs] = ["e", 600_000, -1];
const MUTEX_KEY = { key: `mutex/${lease}`, value: "", lease };

/** Requests a lock without waiting for it, and returns the key of the request. */
const enqueue = (s: RestoredHoldings, prefix: string): string =>
  String(s.do("kv.append", { prefix, value: "", lease }).key);

/** A cluster in which a client has a new lease. */
function restored(quietMs: number): RestoredHoldings {
  const s = new RestoredHoldings({ quietMs });
  s.do("lease.grant", { lease, ttlMs });
  return s;
}

const withEitherLease = (...list: object[]) =>
  list.flatMap(params => [
    { ...params, lease },
    { ...params, ttlMs },
  ]);

const LOCKS = withEitherLease(
  { name: "free" },
  { name: "free", permits: 2 },
  { names: ["free", "other"] },
  { name: "shared", mode: "shared" },
);
const NUMBER = { name: "numbers" };
const ITEM = { queue: claim.name, token: claim.token };

/** The calls that are granted something at once, grouped by their response in the quiet time. */
const GRANTING: readonly (readonly [response: object, calls: Calls])[] = [
  [
    { code: "LOCK_HELD", quietForMs: expect.any(Number) },
    { "lock.acquire": LOCKS, "election.campaign": withEitherLease({ name: "free" }) },
  ],
  [
    { code: "UNAVAILABLE", quietForMs: expect.any(Number) },
    {
      "slot.claim": withEitherLease(
        { job: "once", slot: 2 },
        { job: "idle", slot: 2, asJob: true },
      ),
      "kv.put": [MUTEX_KEY],
      "sequence.next": [NUMBER, { ...NUMBER, key: "order" }, { ...NUMBER, item: ITEM }],
      "kv.txn": inEachBranch(
        { put: MUTEX_KEY },
        { draw: NUMBER },
        { draw: { ...NUMBER, key: "order" } },
        { append: { prefix: "numbered", value: "", sequence: "numbers" } },
      ),
    },
  ],
  [{ code: "NO_RUN_DUE" }, { "job.claim": withEitherLease({ job: "frequent", waitMs: 2_000 }) }],
  [{ code: "ok", items: [] }, { "queue.claim": withEitherLease({ name: "ready" }) }],
];
const granting = GRANTING.flatMap(([response, calls]) =>
  rowsOf(calls).map(call => [...call, response] as const),
);

/** Each of these calls waits until one of the calls below makes room for it. */
const BLOCKED: readonly Call[] = [
  ...Object.values(locks).map(({ name }): Call => {
    const permits = name === "permit" ? { permits: 1 } : {};
    return ["lock.acquire", { name, ...permits, lease, waitMs }];
  }),
  ["job.claim", { job: "busy", lease, waitMs }],
  ["job.claim", { job: "idle", lease, waitMs }],
  ...["claimed", "empty", "dead"].map((name): Call => ["queue.claim", { name, lease, waitMs }]),
];

/** The calls after which a waiting client is granted something. */
const UNBLOCKING = [
  ...rowsOf(RELEASING),
  ...rowsOf({
    "lock.configure": [{ name: "permit", permits: 2 }],
    "job.run": [{ job: "idle" }],
    "queue.push": [{ name: "empty", value: "v" }],
    "kv.txn": inEachBranch({ push: { name: "empty", value: "v" } }),
    "queue.configure": [{ name: "claimed", maxClaimed: 2 }],
    "queue.requeue": [{ name: "dead" }],
  }),
];

/** The operations without a case above. The changes of membership bypass the state machine. */
const REMAINING = OPERATION_NAMES.filter(name => {
  const { kind, needs } = OPERATION_TABLE[name];
  const hasCase =
    name === "lock.wait" || [...granting, ...UNBLOCKING].some(([operation]) => operation === name);
  return !hasCase && !(kind === "write" && needs === "local");
}).map((name): Call => [name, name === "recovery.update" ? {} : EXAMPLES[name][0][0]!]);

describe("in the quiet time", () => {
  test.each(granting)("%s %j gets nothing until that time ends", (operation, params, response) => {
    const s = restored(QUIET_MS);
    expect(s.answer(operation, params)).toMatchObject(response);
    expect(s.machines[0]!.quietForMs).toBeGreaterThan(0);
    s.loop.advance(PAST_QUIET_MS);
    const after = s.answer(operation, params);
    expect(after).toMatchObject({ code: "ok" });
    expect(after).not.toMatchObject(response);
  });

  test("lock.wait gets nothing until that time ends", () => {
    const s = restored(QUIET_MS);
    const wait = () => s.answer("lock.wait", { key: enqueue(s, "queued"), waitMs: 100 });
    expect(wait()).toMatchObject({ code: "WAIT_TIMEOUT" });
    s.loop.advance(PAST_QUIET_MS);
    expect(wait()).toMatchObject({ code: "ok" });
  });

  test("every response field that can contain a new token or number has a case", () => {
    const s = restored(0);
    const results = [
      ...granting.map(([name, params]) => [name, restored(0).do(name, params)] as const),
      ["lock.wait", s.do("lock.wait", { key: enqueue(s, "queued") })] as const,
    ];
    const received = results.flatMap(([operation, result]) =>
      pathsTo(result, () => true).map(path => `${operation} ${path}`),
    );
    // Reads and keep-alives only mention tokens, and the tokens of logins are not fencing tokens.
    const issued = fieldsOf("result", /(token|first|number)$/i).filter(field => {
      const { kind, retry } = OPERATION_TABLE[field.split(" ")[0] as OperationName];
      return kind === "write" && retry !== "safe" && retry !== "once";
    });
    expect(issued).toContain("kv.txn results.draw.first");
    expect(issued.filter(field => !received.includes(field))).toEqual([]);
  });

  /** Returns a function that lists the calls of `BLOCKED` that have succeeded. */
  function block(s: RestoredHoldings): () => Call[] {
    s.do("job.run", { job: "busy" });
    const waiting = BLOCKED.map(call => s.send(...call));
    s.loop.advance(20);
    return () => BLOCKED.filter((_, at) => waiting[at]!.outcome?.ok === true);
  }

  test.each(UNBLOCKING)("%s %j serves a waiter only when that time ends", (operation, params) => {
    const s = restored(500);
    const served = block(s);
    s.do(operation, params);
    s.loop.advance(200);
    expect(served()).toEqual([]);
    s.loop.advance(500);
    expect(served()).not.toEqual([]);
  });

  test("no waiter is served without such a call, until the old leases expire", () => {
    const s = restored(2 * TTL_MS);
    const served = block(s);
    s.loop.advance(1.5 * TTL_MS);
    expect(s.do("lease.get", { lease: BACKUP.lease })).toHaveProperty("ended");
    expect(served()).toEqual([]);
    s.loop.advance(TTL_MS);
    expect(served().length).toBeGreaterThanOrEqual(Object.keys(locks).length);
  });

  test.each(["lock.release", "election.resign"] as const)("%s hands over to nobody", operation => {
    const s = restored(QUIET_MS);
    const toKey = enqueue(s, "contested");
    const holders = () => s.do("lock.inspect", { name: "contested" }).holders;
    s.do(operation, { key: contested.key, toKey });
    expect(holders()).toEqual([]);
    s.loop.advance(PAST_QUIET_MS);
    expect(holders()).toMatchObject([{ lease }]);
  });

  test("every other operation is answered as usual, and grants nothing", () => {
    const run = (s: RestoredHoldings) => {
      const waiting = s.send("lock.wait", { key: enqueue(s, "queued") });
      const codes = REMAINING.map(call => `${call[0]} ${s.code(s.send(...call))}`);
      return { codes, isGranted: waiting.outcome?.ok === true };
    };
    const usual = run(restored(0));
    expect(usual.isGranted).toBe(true);
    expect(run(restored(ttlMs))).toEqual({ codes: usual.codes, isGranted: false });
  });
});

// A forced node is in this situation for a moment after its start, and a new member for longer.
test("a node grants no run before it has applied the restore, or the end of the quiet time", () => {
  const s = new Cluster(2);
  const node = s.log(2);
  const claim = () => s.client(2).call("slot.claim", { job: "j", slot: 1, ttlMs });
  s.loop.advance(1_000);
  s.logs.isolate(node);
  expect(s.code(claim())).not.toBe("ok");
  node.lagging = true;
  s.log(1).append(restoreEntry({ quietMs: 60_000, wallMs: s.loop.wallMs() }), null);
  s.logs.rejoin(node);
  s.loop.advance(100);
  const rejected = [claim()];
  s.loop.advance(100);
  node.lagging = false;
  node.catchUp();
  s.loop.advance(1_000);
  node.lagging = true;
  s.loop.advance(61_000);
  rejected.push(claim());
  s.loop.advance(100);
  for (const { outcome } of rejected) expect(outcome).toHaveProperty("failure.details.quietForMs");
  node.lagging = false;
  node.catchUp();
  s.loop.advance(100);
  expect(s.code(claim())).toBe("ok");
});

test("callers learn why they get nothing", () => {
  const s = new Cluster();
  s.log(1).append(restoreEntry({ quietMs: QUIET_MS, wallMs: s.loop.wallMs() }), null);
  s.loop.settle();
  const client = s.client();
  const waits = client.call("lock.acquire", { name: "a", ttlMs: 10_000, waitMs: -1 });
  const tried = client.call("lock.acquire", { name: "b", ttlMs: 10_000 });
  const claim = client.call("slot.claim", { job: "j", slot: 1, ttlMs: 10_000 });
  s.result(client.call("lease.grant", { lease, ttlMs }));
  const calls = [tried, claim, client.call("kv.put", MUTEX_KEY)];
  expect(calls.map(call => s.code(call))).toEqual(["LOCK_HELD", "UNAVAILABLE", "UNAVAILABLE"]);
  const failures = calls.map(({ outcome }) => outcome?.ok === false && outcome.failure);
  expect(failures).toMatchObject([
    { message: expect.stringContaining("restored from a backup"), details: { holders: [] } },
    { message: expect.stringContaining("restored from a backup") },
    { message: expect.stringContaining("will not grant locks") },
  ]);
  const info = s.result(client.call("lock.inspect", { name: "a" }));
  expect(info).toMatchObject({ holderCount: 0, waiterCount: 1, quietForMs: expect.any(Number) });
  expect(s.result(client.call("diagnosis.list", {})).quietForMs).toBeGreaterThan(0);
  expect(s.result(client.call("diagnosis.explain", { name: "a" })).answer).toContain("restored");
  expect(waits.outcome).toBeNull();
  s.loop.advance(QUIET_MS);
  expect(s.result(waits)).toMatchObject({ name: "a" });
  expect(s.result(client.call("lock.inspect", { name: "a" }))).not.toHaveProperty("quietForMs");
});

test("missing holders, workers and runs are not reported while nothing is granted", () => {
  const s = new RestoredHoldings({ keepsLeases: true });
  const startMs = s.loop.wallMs();
  s.do("job.forget", { job: "frequent" });
  s.do("diagnosis.expect", { kind: "lock", name: "leader", permanent: true });
  const cron = `${new Date(startMs + 60_000).getUTCMinutes()} * * * *`;
  s.do("job.define", { job: "external", cron, tz: "UTC", external: true });
  for (const ago of [4, 3, 2, 1]) {
    const { key } = s.do("slot.claim", { job: "own timer", slot: startMs - ago * 1_000, ttlMs });
    s.do("slot.finish", { key, outcome: "done" });
  }
  s.do("job.describe", { job: "idle", source: "crontab:1" });
  for (const [lease, ttlMs] of [["a", 1_000] as const, ["b", 9_000_000] as const]) {
    s.do("lease.grant", { lease, ttlMs });
    s.answer("job.claim", { job: "idle", lease, owner: `host-${lease}` });
  }
  s.logs.logs[0]!.append(restoreEntry({ quietMs: 420_000, wallMs: s.loop.wallMs() }), null);
  const findingsAfter = (ms: number): string[] => {
    s.loop.advance(ms);
    const { findings } = s.do("diagnosis.list", {}) as ResultOf<"diagnosis.list">;
    return findings.map(({ code, name }) => `${code} ${name}`);
  };
  const missing = [
    "no-holder leader",
    "no-owner set",
    "no-worker ready",
    "no-worker busy",
    "host-lost idle",
    "run-missed external",
    "run-late own timer",
  ];
  expect(findingsAfter(400_000).filter(finding => missing.includes(finding))).toEqual([]);
  expect(findingsAfter(60_000)).toEqual(expect.arrayContaining(missing));
});
