/** A tenant's push is never dropped because of another tenant's dedupe key. */

import { describe, expect, it } from "vitest";
import { ENTRY_FORMAT, SINCE } from "../../src/state/index.js";
import { itemOf, name, Queue } from "./queue-driver.js";

const dedupeKey = "invoice 1001";
const DUPLICATE = { duplicates: [0] };
const rejected = (advice = "include the tenant in the key") => ({
  code: "INVALID_PARAMETER",
  details: { parameter: "dedupeKey", problem: expect.stringContaining(advice) },
});

describe.each([
  [{ dedupeKey }, false],
  [{ dedupeKey }, true],
  [{ dedupeKey, dedupeMode: "untilFinished", dedupeMs: 600_000 }, true],
] as const)("a key with %j (snapshots: %s)", (options, reloads) => {
  function pushed(format = ENTRY_FORMAT): Queue {
    const q = new Queue(reloads, {}, format);
    q.on();
    q.push("a1", options);
    return q;
  }

  it("is rejected for other tenants while its item waits, runs or is done", () => {
    const q = pushed();
    for (const step of [() => q.claim(), () => q.ack("a1"), () => q.pass(600_000)]) {
      expect(q.push("b1", options)).toMatchObject(rejected());
      expect(q.push("b1", { dedupeKey, dedupeMode: "latest" })).toMatchObject(rejected());
      expect(q.push("-1", options)).toMatchObject(rejected("set the label tenant"));
      expect(q.push("a2", options)).toMatchObject(DUPLICATE);
      step();
    }
    expect([q.push("b1", options), q.state.workQueues.takenKeys.size]).toMatchObject([
      { duplicates: [] },
      1,
    ]);
  });

  it("is rejected within one batch, and after an acknowledgement in the same transaction", () => {
    const q = pushed();
    expect(q.push("a1 b1", { ...options, dedupeKey: "new" })).toMatchObject(rejected());
    const ack = { op: "ack", name, token: q.held.get(q.claim())!.token } as const;
    const push = { op: "push", name, items: [{ ...itemOf("b1"), ...options }] } as const;
    expect(q.run({ kind: "kv.txn", compare: [], success: [ack, push], failure: [] })).toMatchObject(
      rejected(),
    );
  });

  it("is rejected after a finished item without the label", () => {
    const q = new Queue(reloads);
    q.push("-1", options);
    q.on();
    q.ack(q.claim());
    expect(q.push("a1", options)).toMatchObject(rejected("a finished item without the label"));
  });

  it("is rejected for all tenants if its item finished before tenants were turned on", () => {
    const q = new Queue(reloads);
    q.push("a1", options);
    q.ack(q.claim());
    expect(q.push("a2", options)).toMatchObject(DUPLICATE);
    q.on();
    expect(q.push("b1", options)).toMatchObject(rejected("before tenants were turned on"));
    expect(q.push("-1", options)).toMatchObject(DUPLICATE);
  });

  it("keeps the earlier rule if its item finished before finalizing", () => {
    const q = pushed(SINCE.keysOfTenants - 1);
    expect(q.push("b1", options)).toMatchObject(DUPLICATE);
    q.ack(q.claim());
    q.format = ENTRY_FORMAT;
    expect(q.push("a2", options)).toMatchObject(DUPLICATE);
  });

  it("counts the tenant's name for as long as it lasts", () => {
    const q = pushed();
    const { dedupeBytes } = q.state.workQueues;
    q.ack(q.claim());
    expect(q.state.workQueues.dedupeBytes).toBeGreaterThan(dedupeBytes);
    q.pass(600_000);
    expect(q.state.workQueues.dedupeBytes).toBe(0);
  });
});

it.each([
  [SINCE.keysOfTenants - 1, { duplicates: [] }],
  [SINCE.keysOfTenants, rejected()],
])("in format %i, another tenant's push to a dead item's key gives %j", (format, result) => {
  const q = new Queue(false, {}, format);
  q.on();
  q.push("a1", { dedupeKey, dedupeMode: "untilFinished" });
  q.nack(q.claim(), "dead");
  expect(q.push("b1", { dedupeKey, dedupeMode: "untilFinished" })).toMatchObject(result);
});

it("a full state has no room for the tenant's name if a push replaces the finished item", () => {
  const q = new Queue(false, { maxStateBytes: 100_000 });
  q.on();
  q.push("a1", { dedupeKey: "k" });
  const ack = { op: "ack", name, token: q.held.get(q.claim())!.token } as const;
  while (q.do({ kind: "kv.put", key: `${q.state.revision}`, value: "" }).kind !== "refused");
  for (let n = 1; n < 5; n++) q.do({ kind: "lease.grant", lease: `${n}`, ttlMs: 10_000 });
  const push = { op: "push", name, items: [itemOf("a22")] } as const;
  expect(q.run({ kind: "kv.txn", compare: [], success: [ack, push], failure: [] })).toMatchObject({
    code: "STATE_FULL",
  });
});
