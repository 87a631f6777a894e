/**
 * The invariants of the queue in paced-workers.ts. No item may be claimed before a leader's clock
 * has reached its time, and no window may contain more claims than the rate limit.
 */
import {
  type Command,
  type CommandResult,
  claimedItems,
  type StateMachine,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";

export const NAME = "paced";
export const RATE = { rateLimit: 6, rateWindowMs: 700 } as const;
/** Items are pushed for times that are at most this far ahead. */
export const AHEAD_MS = 1_500;

export class Pacing {
  readonly #fail: (what: string) => never;
  /** The time of each item that no leader's clock has reached yet, by item id. */
  readonly #waiting = new Map<number, number>();
  /** The cluster time of each claim, in order. */
  readonly #claimedMs: number[] = [];
  #lastNumber = 0;

  constructor(fail: (what: string) => never) {
    this.#fail = fail;
  }

  /** Called after each entry, and before each claim, because a clock may go back again. */
  sawTime(wallMs: number): void {
    for (const [id, atMs] of this.#waiting) if (atMs <= wallMs) this.#waiting.delete(id);
  }

  /** The items whose time is far ahead, because the leader's clock was set back. */
  stranded(wallMs: number): number[] {
    return [...this.#waiting].filter(([, atMs]) => atMs > wallMs + 2 * AHEAD_MS).map(([id]) => id);
  }

  answered(machine: StateMachine, command: Command | null, result: CommandResult): void {
    if (command === null || !("name" in command) || command.name !== NAME) return;
    if (command.kind === "queue.push" && result.kind === "pushed") {
      const [id = 0] = result.ids;
      if (this.#isNew(id)) this.#waiting.set(id, command.items[0]?.atMs ?? 0);
    } else if (command.kind === "queue.requeue" && result.kind === "itemsChanged") {
      for (const id of command.ids) this.#waiting.delete(id);
    } else if (result.kind === "claimed") {
      this.sawTime(machine.wallTimeMs);
      for (const { id, token } of claimedItems(machine.state, result))
        if (this.#isNew(token)) this.#claimed(id, machine);
    }
  }

  /** Ids and tokens come from one counter, so a stored response repeats an old number. */
  #isNew(number: number): boolean {
    const isNew = number > this.#lastNumber;
    if (isNew) this.#lastNumber = number;
    return isNew;
  }

  #claimed(id: number, { clusterTimeMs, wallTimeMs }: StateMachine): void {
    const atMs = this.#waiting.get(id);
    if (atMs !== undefined) this.#fail(`item ${id} was claimed ${atMs - wallTimeMs} ms early`);
    const earlierMs = this.#claimedMs.at(-RATE.rateLimit);
    this.#claimedMs.push(clusterTimeMs);
    if (earlierMs === undefined) return;
    const spanMs = clusterTimeMs - earlierMs;
    if (spanMs <= RATE.rateWindowMs)
      this.#fail(`${RATE.rateLimit + 1} claims within ${spanMs} ms exceed the rate limit`);
    if (spanMs < RATE.rateWindowMs + 50) sometimes("a claim waited for the rate limit");
  }
}
