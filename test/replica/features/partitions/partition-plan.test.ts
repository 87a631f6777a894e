/** Properties of the policy that divides partitions, for arbitrary earlier assignments. */
import fc from "fast-check";
import { expect, test } from "vitest";
import {
  isEven,
  planEven,
  planUnassigned,
  type Share,
} from "../../../../src/replica/features/partitions/plan.js";
import { cases } from "../../../effort.js";

interface Situation {
  readonly leases: readonly string[];
  /** The lease of each partition, or "" if it is unassigned. */
  readonly assignees: readonly string[];
  readonly isHeld: readonly boolean[];
}

/** Only the first workers have shares, as after the other workers have joined. */
const situation = fc
  .tuple(
    fc.integer({ min: 1, max: 7 }),
    fc.nat(7),
    fc.array(fc.tuple(fc.nat(), fc.boolean()), { minLength: 1, maxLength: 40, size: "max" }),
  )
  .map(([workers, senior, partitions]): Situation => {
    const leases = Array.from({ length: workers }, (_, n) => `a${n}`);
    const assignees = partitions.map(([n]) => leases[(n % (senior + 1)) - (senior % 2)] ?? "");
    return { leases, assignees, isHeld: partitions.map(([, isHeld]) => isHeld) };
  });

const always = (check: (before: Situation) => void): void =>
  fc.assert(fc.property(situation, check), { numRuns: cases(300) });

const sharesOf = ({ leases, assignees }: Situation): Share[] =>
  leases.map(lease => ({
    lease,
    partitions: assignees.flatMap((assignee, index) => (assignee === lease ? [index] : [])),
  }));
const sizesOf = (of: Situation): number[] => sharesOf(of).map(one => one.partitions.length);
const movedBy = (moves: readonly Share[]): number[] =>
  moves.flatMap(one => one.partitions).sort((a, b) => a - b);
const evenPlan = (of: Situation): Share[] =>
  planEven(of.assignees.length, sharesOf(of), (_lease, index) => of.isHeld[index] === true);

function applied(before: Situation, moves: readonly Share[]): Situation {
  const assignees = [...before.assignees];
  for (const { lease, partitions } of moves)
    for (const index of partitions) assignees[index] = lease;
  return { ...before, assignees };
}

/** Tries every choice of the workers that get one more partition than the others. */
function fewestMoves(count: number, sizes: readonly number[]): number {
  let fewest = Number.POSITIVE_INFINITY;
  for (let larger = 0; larger < 2 ** sizes.length; larger++) {
    const targets = sizes.map((_, at) => Math.floor(count / sizes.length) + ((larger >> at) & 1));
    if (targets.reduce((sum, size) => sum + size) !== count) continue;
    const gains = targets.reduce((sum, size, at) => sum + Math.max(0, size - sizes[at]!), 0);
    fewest = Math.min(fewest, gains);
  }
  return fewest;
}

test("one plan assigns every partition evenly, and a second plan moves nothing", () =>
  always(before => {
    const after = applied(before, evenPlan(before));
    const sizes = sizesOf(after);
    expect(after.assignees).not.toContain("");
    expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    expect(evenPlan(after)).toEqual([]);
  }));

test("no even assignment needs fewer moves", () =>
  always(before => {
    const fewest = fewestMoves(before.assignees.length, sizesOf(before));
    expect(movedBy(evenPlan(before))).toHaveLength(fewest);
    if (!before.assignees.includes("")) expect(isEven(sharesOf(before))).toBe(fewest === 0);
  }));

test("a worker loses a held partition only after all partitions that it does not hold", () =>
  always(before => {
    const moved = movedBy(evenPlan(before));
    for (const { partitions } of sharesOf(before))
      if (partitions.some(index => moved.includes(index) && before.isHeld[index]))
        expect(partitions.filter(index => !moved.includes(index) && !before.isHeld[index])).toEqual(
          [],
        );
  }));

test("unassigned partitions are assigned alone, at no cost to the later rebalancing", () =>
  always(before => {
    const { assignees } = before;
    const moves = planUnassigned(assignees.length, sharesOf(before));
    expect(movedBy(moves)).toEqual(assignees.flatMap((lease, index) => (lease ? [] : [index])));
    const later = evenPlan(applied(before, moves));
    expect(movedBy([...moves, ...later])).toHaveLength(
      fewestMoves(assignees.length, sizesOf(before)),
    );
  }));

test("a set without workers needs no plan", () => {
  expect([planUnassigned(4, []), planEven(4, [], () => true), isEven([])]).toEqual([[], [], true]);
});
