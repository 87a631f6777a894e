/**
 * The invariants of the queue in rate-limited-workers.ts. No item may be claimed before a leader's
 * clock has reached its time, and no window may contain more claims than the rate limit. An item
 * that is pushed for a time near a doubted clock follows that clock.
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

export class ClaimTimes {
  readonly #fail: (what: string) => never;
  /** The time of each item that no leader's clock has reached yet, by item id. */
  readonly #waiting = new Map<number, number>();
  /** The cluster time at which each item that follows a doubted clock is due, by item id. */
  readonly #doubted = new Map<number, number>();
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
  stranded({ wallTimeMs, clusterTimeMs }: StateMachine): number[] {
    const farAfter = (times: Map<number, number>, nowMs: number): number[] =>
      [...times].filter(([, ms]) => ms > nowMs + 2 * AHEAD_MS).map(([id]) => id);
    return [...farAfter(this.#waiting, wallTimeMs), ...farAfter(this.#doubted, clusterTimeMs)];
  }

  answered(machine: StateMachine, command: Command | null, result: CommandResult): void {
    if (command === null || !("name" in command) || command.name !== NAME) return;
    if (command.kind === "queue.push" && result.kind === "pushed") {
      const [id = 0] = result.ids;
      if (this.#isNew(id))
        this.#pushed(id, command.items[0]?.atMs ?? 0, command.doubtedMs, machine);
    } else if (command.kind === "queue.requeue" && result.kind === "itemsChanged") {
      for (const id of command.ids) {
        this.#waiting.delete(id);
        this.#doubted.delete(id);
      }
    } else if (result.kind === "claimed") {
      this.sawTime(machine.wallTimeMs);
      for (const { id, token } of claimedItems(machine.state, result))
        if (this.#isNew(token)) this.#claimed(id, machine);
    }
  }

  #pushed(id: number, atMs: number, doubtedMs: number | undefined, machine: StateMachine): void {
    const aheadMs = atMs - machine.wallTimeMs - (doubtedMs ?? 0);
    if (doubtedMs === undefined || Math.abs(aheadMs) > 600_000) this.#waiting.set(id, atMs);
    else this.#doubted.set(id, machine.clusterTimeMs + aheadMs);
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
    const earlyMs = (this.#doubted.get(id) ?? 0) - clusterTimeMs;
    if (earlyMs > 0) this.#fail(`item ${id} was claimed ${earlyMs} ms early by a doubted clock`);
    this.#doubted.delete(id);
    const earlierMs = this.#claimedMs.at(-RATE.rateLimit);
    this.#claimedMs.push(clusterTimeMs);
    if (earlierMs === undefined) return;
    const spanMs = clusterTimeMs - earlierMs;
    if (spanMs <= RATE.rateWindowMs)
      this.#fail(`${RATE.rateLimit + 1} claims within ${spanMs} ms exceed the rate limit`);
    if (spanMs < RATE.rateWindowMs + 50) sometimes("a claim waited for the rate limit");
  }
}
