/**
 * Checks the budget for the records of runs, by comparing the tables before and after each entry.
 * A record disappears only if the floor passes it, oldest first, and never while its run is open.
 * A job keeps its latest 16 runs while the state has room, and the history stays near its budget.
 * Other data cannot reduce the history below an eighth of the state, but in a full state a new
 * record replaces an old one.
 * That no dropped run is claimed again is checked by runs-of-jobs.ts and job-model.ts.
 */
import type { Command, ReadonlyState, StateMachine } from "../../src/state/index.js";
import { sometimes } from "./coverage.js";

const KEPT_RUNS = 16;
const MAY_ADD_RECORD = /^(job\.|slot\.|lock\.(release|giveBack|break)|lease\.(revoke|expire))/;
/** The commands of one entry can free or use this many bytes after records have been dropped. */
const SLACK_BYTES = 3_000;

interface Records {
  /** Maps the first time of each record to the latest time that the record covers. */
  readonly times: Map<number, number>;
  /** The number of earlier attempts, by slot. */
  readonly attempts: Map<number, number>;
}

function recordsByJob({ slots, jobs }: ReadonlyState): Map<string, Records> {
  const all = new Map<string, Records>();
  const add = (job: string, slot: number, lastSlot = slot): Records => {
    const records = all.get(job) ?? { times: new Map(), attempts: new Map() };
    records.times.set(slot, Math.max(lastSlot, records.times.get(slot) ?? 0));
    all.set(job, records);
    return records;
  };
  slots.closed.scan("", null, (_, { job, slot }) => Boolean(add(job, slot)));
  jobs.gaps.all.scan("", null, (_, { job, slot, lastSlot }) => Boolean(add(job, slot, lastSlot)));
  jobs.attempts.all.scan("", null, (_, { job, slot }) => {
    const { attempts } = add(job, slot);
    return Boolean(attempts.set(slot, (attempts.get(slot) ?? 0) + 1));
  });
  return all;
}

export class RunHistory {
  readonly #machine: StateMachine;
  readonly #fail: (what: string) => never;
  #before = new Map<string, Records>();
  #wasTight = false;
  /** Runs whose time has passed in this entry give way only at the start of the next entry. */
  #hasTimePassed = false;
  #hasDropped = false;
  #wasFull = false;
  #hasAddedRecord = false;

  constructor(machine: StateMachine, fail: (what: string) => never) {
    this.#machine = machine;
    this.#fail = fail;
  }

  answered(command: Command | null): void {
    if (command !== null && MAY_ADD_RECORD.test(command.kind)) this.#hasAddedRecord = true;
    if (command?.kind === "job.forget") this.#before.delete(command.job);
    if (command?.kind === "job.due") this.#hasTimePassed = true;
  }

  entryOver(): void {
    const { state } = this.#machine;
    const { maxStateBytes } = state.limits;
    // Only a small state reaches its budget, and only a small state is cheap to compare.
    if (maxStateBytes > 100_000 || (state.slots.bytes === 0 && state.jobs.bytes === 0)) return;
    const overShare = state.slots.bytes + state.jobs.bytes - maxStateBytes / 2;
    const { stateBytes } = this.#machine.counters();
    const isFull = state.entryFormat >= 8 && stateBytes > maxStateBytes - SLACK_BYTES;
    const isReplacing = this.#hasAddedRecord && (isFull || this.#wasFull);
    const isTight =
      isReplacing || (overShare > -SLACK_BYTES && stateBytes > 0.9 * maxStateBytes - SLACK_BYTES);
    const after = recordsByJob(state);
    for (const [job, records] of this.#before)
      this.#compare(job, records, after.get(job), isTight || this.#wasTight);
    const isSmall = !isReplacing && state.runLedger.bytes < maxStateBytes / 8 - SLACK_BYTES;
    if (this.#hasDropped && isSmall && overShare < -SLACK_BYTES && state.entryFormat >= 7)
      this.#fail("a run was dropped, although the history is within its guaranteed share");
    this.#hasDropped = false;
    for (const [job, { times }] of after) {
      // Runs that ended below the floor, or whose time is still to come, are kept in addition.
      const { floor = 0 } = state.slots.job(job) ?? {};
      const { throughMs = Number.POSITIVE_INFINITY } = state.jobs.get(job) ?? {};
      const closed = [...times.keys()].filter(
        slot => slot >= floor && slot <= throughMs && state.slots.find(job, slot) !== undefined,
      ).length;
      if (
        closed > KEPT_RUNS &&
        overShare > SLACK_BYTES &&
        state.entryFormat >= 6 &&
        !this.#hasTimePassed
      )
        this.#fail(`${job} keeps ${closed} runs, although the history exceeds its budget`);
    }
    this.#before = after;
    this.#wasTight = isTight;
    this.#wasFull = isFull;
    this.#hasAddedRecord = false;
    this.#hasTimePassed = false;
  }

  #compare(job: string, before: Records, after: Records | undefined, isTight: boolean): void {
    const { state } = this.#machine;
    const floor = state.slots.job(job)?.floor ?? 0;
    for (const { slot } of state.jobs.get(job)?.open ?? [])
      if ((after?.attempts.get(slot) ?? 0) < (before.attempts.get(slot) ?? 0))
        this.#fail(`${job} ${slot} is open, but has lost an attempt`);
    for (const [slot, lastSlot] of before.times) {
      if (after?.times.has(slot)) continue;
      sometimes("a run gave way to the budget");
      this.#hasDropped = true;
      if (lastSlot >= floor) this.#fail(`${job} ${slot} was dropped, but is not below the floor`);
      const later = [...(after?.times.keys() ?? [])].filter(one => one > lastSlot).length;
      if (later < KEPT_RUNS && !isTight)
        this.#fail(`${job} ${slot} was dropped, although only ${later} later runs are kept`);
    }
  }
}
