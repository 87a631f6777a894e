/** Keys that a transaction of etcd's API would write twice, compared with a simple search. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { MessageType } from "../../src/etcd/v3/codec.js";
import { txnProblem } from "../../src/etcd/v3/txn-check.js";
import { cases } from "../effort.js";

type Step =
  | { readonly put: string }
  | { readonly from: string; readonly end: string }
  | { readonly nested: readonly Step[] };

const type = new MessageType("TxnRequest");
const base64 = (text: string): string => Buffer.from(text, "latin1").toString("base64");

function operationOf(step: Step): object {
  if ("put" in step) return { request_put: { key: base64(step.put) } };
  if ("nested" in step) return { request_txn: { success: step.nested.map(operationOf) } };
  return { request_delete_range: { key: base64(step.from), range_end: base64(step.end) } };
}

const isIn = (key: string, from: string, end: string): boolean =>
  end === "" ? key === from : key >= from && (end === "\0" || key < end);

/** Null: a key is written twice. As in etcd, a later transaction may delete what one has put. */
function writesOf(steps: readonly Step[]): Step[] | null {
  const deletes = steps.filter(step => "from" in step);
  const puts: string[] = [];
  const add = (key: string): boolean => {
    const isFree = !puts.includes(key) && !deletes.some(one => isIn(key, one.from, one.end));
    puts.push(key);
    return isFree;
  };
  for (const step of steps) {
    if (!("nested" in step)) continue;
    const inner = writesOf(step.nested);
    if (inner === null) return null;
    for (const one of inner) if ("put" in one && !add(one.put)) return null;
    for (const one of inner) if ("from" in one) deletes.push(one);
  }
  for (const step of steps) if ("put" in step && !add(step.put)) return null;
  return [...puts.map(put => ({ put })), ...deletes];
}

const key = fc.constantFrom("a", "b", "c", "d", "e", "f", "g", "h");
const { step } = fc.letrec<{ step: Step }>(tie => ({
  step: fc.oneof(
    { maxDepth: 3 },
    fc.record({ put: key }),
    fc.record({ from: key, end: fc.oneof(fc.constantFrom("", "", "\0"), key) }),
    fc.record({ nested: fc.array(tie("step"), { maxLength: 3 }) }),
  ),
}));

test("a key written twice is found in every combination of ranges and nested transactions", () => {
  const seen = new Set<boolean>();
  fc.assert(
    fc.property(fc.array(step, { maxLength: 5 }), steps => {
      const isSound = writesOf(steps) !== null;
      seen.add(isSound);
      const problem = txnProblem(type.fromJson({ success: steps.map(operationOf) }));
      expect(problem?.message).toBe(
        isSound ? undefined : "etcdserver: duplicate key given in txn request",
      );
    }),
    { seed: 3, numRuns: cases(2_000) },
  );
  expect(seen.size).toBe(2);
});
