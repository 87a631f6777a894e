/** What random commands are about: few names, and mostly what the state really has. */
import {
  type ClaimRef,
  type GrantRef,
  inspectLock,
  type KeySpan,
  type Labels,
  listLeases,
  listQueueItems,
  type PrivateLease,
  type StateMachine,
} from "../../../src/state/index.js";
import type { Dice } from "./dice.js";

export const NAMES = ["a", "b", "d/x", "d/e", "a/b"];
/** A semaphore of its own, since other requests do not fit its settings. */
export const SEMAPHORE = "s1";
const LEASES = ["1", "2", "3", "4"];
const DIRECTORIES = ["d/", "a/", "d/e/", "b/"];

export const digits = (revision: number): string => String(revision).padStart(20, "0");

export class Subjects {
  readonly dice: Dice;
  readonly #machine: () => StateMachine;
  #leasesMade = 0x1000;

  constructor(dice: Dice, machine: () => StateMachine) {
    this.dice = dice;
    this.#machine = machine;
  }

  name = (): string => this.dice.one(...NAMES);
  directory = (): string => this.dice.one(...DIRECTORIES);
  value = (): string =>
    this.dice.one(
      "",
      "x",
      "y".repeat(this.dice.below(40)),
      "z".repeat(this.dice.in(30) ? 2_000 : 1),
    );

  /** An owner and labels, in some cases. */
  shown = (): { readonly owner?: string; readonly labels?: Labels } =>
    this.dice.maybe(4, () => ({ owner: this.value(), labels: { zone: this.value() } }));

  job = (name: string) => this.#machine().state.jobs.get(name);
  recent = (): number => Math.max(2, this.#machine().revision - this.dice.below(12) + 1);

  lease = (): string => {
    const { leases } = listLeases(this.#machine().state, "", 30);
    const live = leases.map(({ lease }) => lease.id);
    return this.dice.one(...LEASES, ...live, ...live);
  };

  /** One that the command makes; now and then one that exists. */
  ownLease = (): PrivateLease => {
    if (!this.dice.in(8)) this.#leasesMade++;
    return { id: this.#leasesMade.toString(16), ttlMs: this.dice.one(5_000, 60_000) };
  };

  anyLease = (): string | PrivateLease => (this.dice.in(2) ? this.lease() : this.ownLease());

  /** The key of a lock request, held or waiting. */
  request = (): string => {
    const found = [...NAMES, SEMAPHORE].flatMap(name => {
      const { holders, waiters } = inspectLock(this.#machine().state, name, 5);
      return [...holders, ...waiters].map(({ key }) => key);
    });
    return this.dice.one(...found, ...found, `${this.name()}/${digits(this.recent())}`);
  };

  grant = (): GrantRef => {
    const held = [...NAMES, SEMAPHORE].flatMap(name =>
      inspectLock(this.#machine().state, name, 5).holders.map(({ key }) => ({ key })),
    );
    return this.dice.one<GrantRef>(...held, ...held, { name: this.name(), token: this.recent() });
  };

  key = (): string =>
    this.dice.one(
      () => this.dice.one("a", "k", "d/", "d/k", "a/", "d/e/", "z"),
      () => `${this.name()}/${this.lease()}`,
      this.request,
    )();

  span = (): KeySpan => {
    const [from = "", to = ""] = [this.key(), this.key()].sort();
    const name = this.name();
    return this.dice.one<KeySpan>(
      { key: from },
      { key: to },
      { from, to },
      { from: `${name}/`, to: `${name}0` },
      { from: "", to: null },
    );
  };

  claim = (): ClaimRef => {
    const claimed = NAMES.flatMap(queue =>
      listQueueItems(this.#machine().state, queue, 0, 20).items.flatMap(({ token }) =>
        token > 0 ? [{ queue, token }] : [],
      ),
    );
    const bound = Math.min(this.#machine().revision + 3, 2 ** 48);
    const other = { queue: this.name(), token: this.dice.below(bound) };
    return this.dice.one(...claimed, ...claimed, other);
  };

  /** Of items in this queue; none: all are meant. */
  items = (queue: string): number[] => {
    const found = listQueueItems(
      this.#machine().state,
      queue,
      0,
      20,
      this.dice.in(2) ? "dead" : undefined,
    ).items;
    return this.dice.in(2) ? [] : [...new Set(found.slice(0, 2).map(({ id }) => id))];
  };
}
