/** Many requests for the diagnosis must not keep a node from serving other clients. */
import fc from "fast-check";
import { afterEach, expect, it, vi } from "vitest";
import { editDistance } from "../../../src/base/edit-distance.js";
import { Diagnosis } from "../../../src/replica/diagnosis/diagnosis.js";
import { WaitCycles } from "../../../src/replica/diagnosis/locks/deadlocks.js";
import { Cluster } from "../cluster.js";

afterEach(() => vi.restoreAllMocks());

it.each(["diagnosis.explain", "live.next"])("calls of %s take turns with other work", operation => {
  const s = new Cluster();
  s.loop.advance(3_000);
  // Each explanation takes 20 ms on the node's clock.
  const [now, findings] = [s.loop.monotonicMs.bind(s.loop), Diagnosis.prototype.clusterFindings];
  let explained = 0;
  vi.spyOn(s.loop, "monotonicMs").mockImplementation(() => now() + 20 * explained);
  vi.spyOn(Diagnosis.prototype, "clusterFindings").mockImplementation(function (this: Diagnosis) {
    explained++;
    return findings.call(this);
  });
  const client = s.client();
  const calls = Array.from({ length: 20 }, (_, n) => {
    const params = { name: `unused/${n}` };
    return operation === "live.next"
      ? client.call("live.next", { reads: [{ operation: "diagnosis.explain", params }] })
      : client.call("diagnosis.explain", params);
  });
  let most = explained;
  for (let before = explained; s.loop.turn(); before = explained)
    most = Math.max(most, explained - before);
  expect(calls.every(({ outcome }) => outcome?.ok)).toBe(true);
  expect(most).toBe(1);
});

it("surveys take less than 2 % of the time, however often they are requested", () => {
  const s = new Cluster();
  const [surveyMs, find] = [100, WaitCycles.prototype.find];
  const startsMs: number[] = [];
  vi.spyOn(WaitCycles.prototype, "find").mockImplementation(function (this: WaitCycles) {
    startsMs.push(s.loop.monotonicMs());
    s.loop.stall(surveyMs);
    return find.call(this);
  });
  while (startsMs.length < 2) {
    s.result(s.client().call("diagnosis.list", {}));
    s.loop.advance(100);
  }
  expect(surveyMs / (startsMs[1]! - startsMs[0]!)).toBeLessThan(0.02);
});

function fullDistance(left: string, right: string, swapCost: number): number {
  const table = [Array.from({ length: right.length + 1 }, (_, at) => at)];
  const cell = (row: number, column: number): number => table[row]?.[column] ?? Infinity;
  for (const [row, letter] of [...left].entries()) {
    const current = [row + 1];
    table.push(current);
    for (const [at, other] of [...right].entries()) {
      const replaced = cell(row, at) + (letter === other ? 0 : 1);
      const isSwap = letter === right[at - 1] && left[row - 1] === other;
      const swapped = isSwap ? cell(row - 1, at - 1) + swapCost : Infinity;
      current.push(Math.min(replaced, swapped, cell(row, at + 1) + 1, cell(row + 1, at) + 1));
    }
  }
  return cell(left.length, right.length);
}

it("the bounded edit distance equals the full one up to its bound", () => {
  const word = fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 12 });
  fc.assert(
    fc.property(word, word, fc.nat({ max: 8 }), (left, right, bound) => {
      for (const swapCost of [1, 2] as const)
        expect(editDistance(left, right, bound, swapCost)).toBe(
          Math.min(fullDistance(left, right, swapCost), bound + 1),
        );
    }),
    { numRuns: 2_000 },
  );
});
