/** A survey's tables are bounded, because nothing accounts for their memory. */
import type { OperationName, ParamsOf, ResultOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { type Survey, takeSurvey } from "../../../src/replica/diagnosis/survey.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { Cluster } from "../cluster.js";

const HOUR_MS = 3_600_000;
const nameOf = (n: number, length = 5): string => String(n).padStart(length, "0");

class Crowd extends Cluster {
  readonly leases = this.many(100, "lease.grant", () => ({ ttlMs: 24 * HOUR_MS })).map(
    ({ lease }) => lease,
  );

  many<Name extends OperationName>(
    count: number,
    operation: Name,
    params: (n: number) => ParamsOf<Name>,
  ): ResultOf<Name>[] {
    const caller = this.caller();
    const asked = Array.from({ length: count }, (_, n) => {
      if (n % 100 === 0) this.loop.advance(1);
      return caller.call(operation, params(n));
    });
    this.loop.advance(10);
    return asked.flatMap(({ outcome }) => (outcome?.ok ? [outcome.result] : []));
  }

  /** Gives each of `count` locks a holder and a waiter. */
  contend(count: number, nameLength?: number): void {
    for (const first of [0, 50])
      this.many(count, "lock.acquire", n => ({
        name: nameOf(n, nameLength),
        lease: this.leases[first + (n % 50)]!,
        waitMs: -1,
      }));
  }

  /** Lets two further clients wait for each other's lock. */
  deadlock(names: readonly string[]): void {
    const leases = this.many(2, "lease.grant", () => ({ ttlMs: 24 * HOUR_MS }));
    for (const order of [names, names.toReversed()])
      this.many(2, "lock.acquire", n => ({ name: order[n]!, lease: leases[n]!.lease, waitMs: -1 }));
  }

  surveyInAnHour(): Survey {
    const machine = this.machines[0]!;
    const times = { nowMs: machine.clusterTimeMs + HOUR_MS, wallMs: machine.wallTimeMs + HOUR_MS };
    const steps = takeSurvey({
      machine: () => machine,
      moment: { bytes: nodeBytes, ...times, isQuiet: false },
      silent: [],
      waiting: [],
      mustYield: () => false,
    });
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }
}

test("the list of locks and the search for deadlocks are bounded", () => {
  const s = new Crowd();
  s.contend(20_001);
  s.deadlock(["!first", "!second"]);
  s.deadlock(["last", "next to last"]);
  const { locks, cycles, isPartial } = s.surveyInAnHour();
  expect.soft(locks.length).toBe(20_000);
  expect(cycles.map(([link]) => link?.holds.request.name[0])).toEqual(["!"]);
  expect(isPartial).toBe(true);
}, 60_000);

test("long findings are bounded by their size", () => {
  const s = new Crowd();
  s.contend(1_000, 4_000);
  const { findings, isPartial } = s.surveyInAnHour();
  expect(findings.length).toBeGreaterThan(100);
  expect(findings.length).toBeLessThan(500);
  expect(isPartial).toBe(true);
});

test("workers and claims are collected for a bounded number of queues", () => {
  const s = new Crowd();
  s.many(10_001, "queue.push", n => ({ name: nameOf(n), value: "" }));
  s.many(10_001, "queue.claim", n => ({ name: nameOf(n), lease: s.leases[n % 100]! }));
  const { workers, claims, isPartial } = s.surveyInAnHour();
  expect([workers.size, claims.size, isPartial]).toEqual([10_000, 10_000, true]);
}, 60_000);
