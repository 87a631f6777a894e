/** The records as of a revision, by which nodes are compared. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { StateMachine } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";
import { modelledCommand } from "./random/modelled.js";

/** All of it as text, in slices of `maxBytes`; `between` runs after each. */
function bytesOf(
  machine: StateMachine,
  revision: number,
  maxBytes = 1_000,
  between = () => {},
): string {
  const view = machine.keyspace(revision);
  if ("kind" in view) return view.code;
  const parts: Uint8Array[] = [];
  for (let part = view.next(maxBytes); part !== null; part = view.next(maxBytes)) {
    parts.push(part);
    between();
  }
  return Buffer.concat(parts).toString("latin1");
}

test("the keyspace of a revision has the same bytes then and later, and on a restored node", () => {
  fc.assert(
    fc.property(fc.array(modelledCommand, { minLength: 1, maxLength: 60 }), commands => {
      const driver = new Driver();
      for (const lease of ["1", "2", "a3"]) driver.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
      const { machine } = driver;
      const then = new Map<number, string>();
      for (const one of commands) {
        driver.do(one);
        const now = bytesOf(machine, machine.revision);
        // What changes without a revision, such as a grant, is not in it.
        expect(then.get(machine.revision) ?? now).toBe(now);
        then.set(machine.revision, now);
      }
      const other = restored(machine, 100);
      for (const [revision, bytes] of then) {
        const later = bytesOf(machine, revision, 10);
        if (later !== "HISTORY_GONE") expect(later).toBe(bytes);
        expect(bytesOf(other, revision)).toBe(later);
      }
    }),
  );
});

test("it does not change while it is read", () => {
  const driver = new Driver();
  const put = (key: string, value: string) => driver.do({ kind: "kv.put", key, value });
  for (let at = 0; at < 100; at++) put(`k${at}`, "old");
  const revision = driver.machine.revision;
  const all = bytesOf(driver.machine, revision);
  for (const past of [false, true]) {
    if (past) put("k5", "new");
    let changes = 0;
    const meanwhile = () => put(`k${(changes++ * 7) % 100}`, "new");
    expect(bytesOf(driver.machine, revision, 50, meanwhile)).toBe(all);
    expect(changes).toBeGreaterThan(20);
  }
});

test("a compacted and a future revision are refused", () => {
  const driver = new Driver();
  for (const value of ["1", "2", "3"]) driver.do({ kind: "kv.put", key: "k", value });
  const { machine } = driver;
  expect(machine.keyspace(4)).toMatchObject({ revision: 4, compactRevision: 0 });
  driver.do({ kind: "kv.compact", revision: 3 });
  expect(machine.keyspace(2)).toMatchObject({ code: "HISTORY_GONE" });
  expect(machine.keyspace(3)).toMatchObject({ revision: 3, compactRevision: 3 });
  expect(machine.keyspace(5)).toMatchObject({ code: "REVISION_IN_FUTURE" });
});
