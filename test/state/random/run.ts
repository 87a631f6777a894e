/**
 * One log of random entries, applied by a machine that lives on and by one that is restored from a
 * snapshot now and then and pauses its entries at every step. Both must do and report the same, and
 * what must always hold is checked after each entry.
 */
import { expect } from "vitest";
import {
  budgetsOf,
  type Caller,
  type Command,
  ENTRY_FORMAT,
  type RequestIdentity,
  STATE_LIMITS,
  type StateLimits,
  type StateMachine,
} from "../../../src/state/index.js";
import { Driver, type Event, restored, type Step } from "../driver.js";
import { storedRecords } from "../stored-records.js";
import { FIRST_CHANGES } from "./access-changes.js";
import { commandsOf } from "./commands.js";
import { Dice } from "./dice.js";
import { wrongLock, wrongPartitions, wrongQueue } from "./invariants.js";
import { NAMES, SEMAPHORE, Subjects } from "./subjects.js";

const TIGHT: Partial<StateLimits> = {
  maxKeysPerCommand: 6,
  maxKeysPerLease: 5,
  requestWindowPerClient: 4,
  endedEntriesKept: 5,
  endedLeasesKept: 3,
  maxMovesPerCommand: 3,
  maxEntangledEntries: 4,
  historyRevisions: 12,
  slotsPerJob: 2,
  recentPerLine: 2,
  maxRequestClients: 3,
  maxIdempotencyKeys: 4,
};

export class RandomRun {
  readonly limits: Partial<StateLimits>;
  readonly #dice: Dice;
  readonly #live: Driver;
  readonly #twin: Driver;
  readonly #subjects: Subjects;
  readonly #command: () => Command;
  readonly #hasGroups: boolean;
  readonly #hasUsers: boolean;
  /** Of the last request of each client. */
  readonly #numbers = new Map<string, number>();
  /** By lock, the greatest token that was given. */
  readonly #tokens = new Map<string, number>();
  #entries = 0;
  /** The kinds of commands that did something. */
  readonly done = new Set<string>();

  constructor(
    seed: number,
    commands?: (of: Subjects, machine: () => StateMachine) => () => Command,
  ) {
    const dice = new Dice(seed);
    this.#dice = dice;
    this.limits = dice.in(3)
      ? { ...TIGHT, ...dice.maybe(2, () => ({ maxStateBytes: 6_000 })) }
      : { maxStateBytes: STATE_LIMITS.maxStateBytes };
    this.#live = new Driver(this.limits);
    this.#twin = new Driver(this.limits);
    this.#twin.recorder.endsSlices = true;
    this.#hasGroups = dice.in(2);
    this.#hasUsers = !dice.in(3);
    this.#subjects = new Subjects(dice, () => this.#live.machine);
    this.#command =
      commands?.(this.#subjects, () => this.machine) ?? commandsOf(this.#subjects, this.#hasGroups);
  }

  get machine(): StateMachine {
    return this.#live.machine;
  }

  /** Applies a random entry, and returns its bytes. */
  entry(): Uint8Array {
    const dice = this.#dice;
    const first = this.#hasUsers ? FIRST_CHANGES[this.#entries++] : undefined;
    const command = (): Command =>
      first === undefined ? this.#command() : { kind: "access.change", change: first };
    const steps = Array.from({ length: first === undefined ? 1 + dice.below(3) : 1 }, () =>
      this.#step(command()),
    );
    this.#live.nowMs += dice.one(0, 0, 1, 100, 1_000, 5_000, dice.in(20) ? 700_000 : 60);
    this.#twin.nowMs = this.#live.nowMs;
    const payload = this.#live.entry(steps).slice();
    const [events, others] = [this.#live, this.#twin].map(driver => {
      driver.applyBytes(payload);
      return driver.recorder.take();
    });
    expect(others).toEqual(events);
    this.#note(steps, events ?? []);
    this.#check(events ?? []);
    if (dice.in(10)) this.#restart();
    return payload;
  }

  #step(command: Command): Step {
    const { users } = this.#live.machine.access;
    const dice = this.#dice;
    const root = { user: users.get("root")?.id ?? 2, credential: 0 };
    const ana = { user: users.get("ana")?.id ?? 0, credential: dice.one(0, dice.below(12)) };
    const caller = dice.one<Caller | null>(root, root, ana, null);
    const request = this.#request();
    return {
      command,
      ...(caller === null ? {} : { caller }),
      ...(request === null ? {} : { request }),
    };
  }

  #request(): RequestIdentity | null {
    const dice = this.#dice;
    if (dice.in(2)) return null;
    if (dice.in(3)) return { key: dice.one("i1", "i2", "i3", "i4", "i5"), fingerprint: "f" };
    const client = dice.one("1", "2", "3", "4").padStart(16, "0");
    const next = (this.#numbers.get(client) ?? 0) + 1;
    const number = dice.in(4) ? Math.max(1, next - dice.below(4)) : next;
    this.#numbers.set(client, Math.max(next, number));
    const low = Math.max(0, number - dice.below(8));
    return { client, number, low, ...dice.maybe(2, () => ({ lease: this.#subjects.lease() })) };
  }

  #note(steps: readonly Step[], events: readonly Event[]): void {
    const answers = events.flatMap(one => (one.event === "answer" ? [one.result] : []));
    for (const [at, { command }] of steps.entries())
      if (answers[at]?.kind !== "refused") this.done.add(command.kind);
  }

  #check(events: readonly Event[]): void {
    const { machine } = this.#live;
    for (const name of [...NAMES, SEMAPHORE]) {
      expect(wrongLock(machine, name, this.#hasGroups), name).toBeNull();
      expect(wrongPartitions(machine, name), name).toBeNull();
      expect(wrongQueue(machine, name), name).toBeNull();
    }
    const changed = events.flatMap(one =>
      one.event === "wrote" ? [`${one.change.revision} ${one.change.key}`] : [],
    );
    expect(changed, "a key changes once at a revision").toEqual([...new Set(changed)]);
    for (const one of events) {
      if (one.event !== "granted") continue;
      const { name, token } = one.grant;
      expect(token, `the token of ${name}`).toBeGreaterThanOrEqual(this.#tokens.get(name) ?? 0);
      this.#tokens.set(name, token);
    }
  }

  #restart(): void {
    const { machine } = this.#live;
    expect(this.#twin.machine.hash()).toBe(machine.hash());
    this.#twin.machine = restored(this.#twin.machine, 500);
    expect(this.#twin.machine.hash()).toBe(machine.hash());
    expect(storedRecords(this.#twin.machine)).toEqual(storedRecords(machine));
    expect(this.#twin.machine.counters()).toEqual(machine.counters());
    expect(budgetsOf(this.#twin.machine.state)).toEqual(budgetsOf(machine.state));
    expect(machine.entryFormat).toBe(ENTRY_FORMAT);
  }
}
