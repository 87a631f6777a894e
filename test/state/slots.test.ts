/** Runs of jobs compared with their reference model, and with themselves after a restore. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { type CommandResult, checkGrant, listJobs, listSlotRuns } from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";
import { type ModelClaim, SlotModel } from "./slot-model.js";

const ROUNDS = { numRuns: cases(250) };
const PER_JOB = 3;
const WALL_MS = 1_700_000_000_000;
const STEP_MS = 1_000;
const SLOTS = 8;
const TTL_MS = 60_000;

type Act =
  | {
      readonly act: "claim";
      readonly job: string;
      readonly nth: number;
      readonly lease: number;
      readonly isPrivate: boolean;
      readonly onAbandon: "reclaim" | "close";
      readonly lateMs: number | undefined;
      readonly isRetry: boolean;
    }
  | { readonly act: "finish"; readonly nth: number; readonly outcome: "done" | "failed" | "unused" }
  | { readonly act: "end"; readonly how: "release" | "break"; readonly nth: number }
  | { readonly act: "endLease"; readonly how: "expired" | "revoked"; readonly lease: number }
  | { readonly act: "pass"; readonly ms: number };

const nth = fc.nat(40);
const lease = fc.nat(2);
const act: fc.Arbitrary<Act> = fc.oneof(
  {
    weight: 10,
    arbitrary: fc.record({
      act: fc.constant("claim" as const),
      job: fc.constantFrom("j", "j/k"),
      nth: fc.nat(SLOTS - 1),
      lease,
      isPrivate: fc.boolean(),
      onAbandon: fc.constantFrom("reclaim" as const, "close" as const),
      lateMs: fc.constantFrom(undefined, undefined, 0, STEP_MS, 3 * STEP_MS),
      isRetry: fc.constantFrom(false, false, true),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      act: fc.constant("finish" as const),
      nth,
      outcome: fc.constantFrom("done" as const, "failed" as const, "unused" as const),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      act: fc.constant("end" as const),
      how: fc.constantFrom("release" as const, "break" as const),
      nth,
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      act: fc.constant("endLease" as const),
      how: fc.constantFrom("expired" as const, "revoked" as const),
      lease,
    }),
  },
  { weight: 2, arbitrary: fc.record({ act: fc.constant("pass" as const), ms: fc.nat(2_000) }) },
);

const said = (result: CommandResult): string => {
  if (result.kind !== "refused") return result.kind;
  if (result.code !== "SLOT_CLOSED") return result.code;
  return `SLOT_CLOSED ${String(result.details.outcome ?? "floor")}`;
};

class Both {
  readonly driver = new Driver({ slotsPerJob: PER_JOB });
  readonly model = new SlotModel(PER_JOB, WALL_MS);
  /** Every claim that was ever granted. */
  readonly #granted: ModelClaim[] = [];
  readonly #leases: string[] = [];
  #drawn = 0x100;

  constructor() {
    for (const at of [0, 1, 2]) this.#leases[at] = this.#lease();
  }

  #id(): string {
    return (this.#drawn++).toString(16);
  }

  #lease(): string {
    const id = this.#id();
    this.driver.do({ kind: "lease.grant", lease: id, ttlMs: TTL_MS });
    return id;
  }

  #nth(nth: number): ModelClaim | undefined {
    return this.#granted[nth % Math.max(1, this.#granted.length)];
  }

  do(one: Act): void {
    const { driver, model } = this;
    switch (one.act) {
      case "claim":
        this.#claim(one);
        return;
      case "finish": {
        const claim = this.#nth(one.nth);
        if (claim === undefined) return;
        const { key } = claim;
        const result = driver.do({ kind: "slot.finish", grant: { key }, outcome: one.outcome });
        expect(said(result)).toBe(model.finish(claim, one.outcome));
        return;
      }
      case "end": {
        const claim = this.#nth(one.nth);
        if (claim === undefined) return;
        const { key } = claim;
        const kind = one.how === "release" ? "lock.release" : "lock.break";
        const result = driver.do({ kind, grant: { key } }) as { released?: true; broken?: true };
        expect(result.released === true || result.broken === true).toBe(model.abandon(claim));
        return;
      }
      case "endLease": {
        const id = this.#leases[one.lease] ?? "";
        const asOfIndex = driver.machine.appliedIndex;
        if (one.how === "revoked") driver.do({ kind: "lease.revoke", lease: id });
        else driver.do({ kind: "lease.expire", leases: [id], asOfIndex });
        model.endLease(id);
        this.#leases[one.lease] = this.#lease();
        return;
      }
      case "pass":
        driver.nowMs += one.ms;
        model.wallMs += one.ms;
        // Time advances only with log entries.
        this.#lease();
    }
  }

  #claim(one: Extract<Act, { act: "claim" }>): void {
    const { job, onAbandon, lateMs, isRetry } = one;
    const slot = WALL_MS + one.nth * STEP_MS - 4 * STEP_MS;
    const own = this.#leases[one.lease] ?? "";
    const id = one.isPrivate ? this.#id() : own;
    const result = this.driver.do({
      kind: "slot.claim",
      job,
      slot,
      lease: one.isPrivate ? { id, ttlMs: TTL_MS } : id,
      onAbandon,
      ...(lateMs === undefined ? {} : { lateMs }),
      ...(isRetry ? { retry: true } : {}),
    });
    expect(said(result)).toBe(this.model.verdict(job, slot, lateMs, isRetry));
    if (result.kind !== "granted") return;
    const { key, token } = result.grant;
    // A later claim of the same run has a greater token.
    for (const before of this.#granted)
      if (before.job === job && before.slot === slot) expect(key > before.key).toBe(true);
    expect(token).toBe(this.driver.machine.revision);
    const claim = { key, job, slot, lease: id, onAbandon };
    this.#granted.push(claim);
    this.model.claimed(claim);
  }

  /** The holders must be those of the model. */
  compare(): void {
    const { machine } = this.driver;
    const held = this.#granted.filter(({ key }) => checkGrant(machine.state, { key }).held);
    expect(held.map(({ key }) => key)).toEqual(this.model.claims.map(({ key }) => key));
  }

  /** A finished run stays finished: checks all of them, at the end. */
  ask(): void {
    for (const job of ["j", "j/k"])
      for (let at = 0; at < SLOTS; at++)
        this.do({
          act: "claim",
          job,
          nth: at,
          lease: 0,
          isPrivate: false,
          onAbandon: "close",
          lateMs: undefined,
          isRetry: false,
        });
  }
}

test("scheduled runs do what their reference model does, also after a restore", () => {
  fc.assert(
    fc.property(fc.array(act, { maxLength: 60, size: "max" }), acts => {
      const both = new Both();
      for (const one of acts) {
        both.do(one);
        both.compare();
        if (one.act !== "pass") continue;
        const again = restored(both.driver.machine, 4_096);
        expect(again.hash()).toBe(both.driver.machine.hash());
        both.driver.machine = again;
      }
      both.ask();
    }),
    ROUNDS,
  );
});

test("a failed run can be claimed again on request, a done one never", () => {
  const driver = new Driver();
  const claim = (id: string, isRetry = false): CommandResult =>
    driver.do({
      kind: "slot.claim",
      job: "report",
      slot: 10,
      lease: { id, ttlMs: TTL_MS },
      onAbandon: "reclaim",
      ...(isRetry ? { retry: true } : {}),
    });
  const finish = (result: CommandResult, outcome: "done" | "failed"): void => {
    if (result.kind !== "granted") throw new Error(said(result));
    driver.nowMs += 2_000;
    driver.do({ kind: "slot.finish", grant: { key: result.grant.key }, outcome, note: outcome });
  };
  const runs = () => listSlotRuns(driver.machine.state, "report", null, 10).runs;

  finish(claim("a1"), "failed");
  expect(said(claim("a2"))).toBe("SLOT_CLOSED failed");
  const bytes = driver.machine.counters().stateBytes;
  const again = claim("a3", true);
  expect(runs()).toMatchObject([{ slot: 10, state: "running" }]);
  expect(said(claim("a4", true))).toBe("SLOT_TAKEN");
  finish(again, "done");
  expect(runs()).toMatchObject([{ slot: 10, state: "done", note: "done", heldMs: 2_000 }]);
  expect(driver.machine.counters().stateBytes).toBe(bytes - 2);
  expect(said(claim("a5", true))).toBe("SLOT_CLOSED done");

  const copy = restored(driver.machine, 50);
  expect(copy.hash()).toBe(driver.machine.hash());
  expect(listSlotRuns(copy.state, "report", null, 10).runs).toEqual(runs());
});

test("a job is listed until it is forgotten, and takes no space then", () => {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: TTL_MS });
  const before = driver.machine.counters().stateBytes;
  const run = (job: string, slot: number) => {
    const claim = { kind: "slot.claim", job, slot, lease: "a", onAbandon: "reclaim" } as const;
    const result = driver.do(claim);
    if (result.kind !== "granted") return result;
    const { key } = result.grant;
    return driver.do({ kind: "slot.finish", grant: { key }, outcome: "done" });
  };
  for (const slot of [10, 30, 20]) run("j", slot);
  run("j/k", 5);
  run("other", 7);
  const jobs = (prefix: string, after = "", limit = 10) => {
    const found = listJobs(driver.machine.state, prefix, after, limit);
    return { ...found, jobs: found.jobs.map(one => [one.name, one.runs, one.last?.slot]) };
  };
  expect(jobs("", "", 1)).toEqual({ jobs: [["j", 3, 30]], more: true });
  expect(jobs("j", "j")).toEqual({ jobs: [["j/k", 1, 5]], more: false });
  driver.machine = restored(driver.machine, 50);
  expect(driver.do({ kind: "slot.forget", job: "j" })).toMatchObject({ count: 3 });
  expect(driver.do({ kind: "slot.forget", job: "j" })).toMatchObject({ count: 0 });
  expect(jobs("")).toEqual({
    jobs: [
      ["j/k", 1, 5],
      ["other", 1, 7],
    ],
    more: false,
  });
  for (const job of ["j/k", "other"]) driver.do({ kind: "slot.forget", job });
  expect(driver.machine.counters().stateBytes).toBe(before);
  expect(run("j", 10)).toMatchObject({ kind: "slotFinished" });
});
