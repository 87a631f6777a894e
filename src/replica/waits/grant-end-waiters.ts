/**
 * Calls of `lock.break` that wait for the end of a grant. The log ends it, so nothing depends on
 * these calls. If a key ends in a lease's id, it may later name another grant, which does not
 * concern them.
 */
import { checkGrant, type EndReason, requestStatus, type StateMachine } from "../../state/index.js";

export interface GrantEndWaiter {
  /** Called once, after the waiter was removed. */
  grantEnded(reason: EndReason): void;
}

/** All calls that wait for the end of one grant. */
interface Ending {
  readonly name: string;
  readonly token: number;
  readonly waiters: Set<GrantEndWaiter>;
}

export class GrantEndWaiters {
  readonly #core: { readonly machine: StateMachine };
  readonly #byKey = new Map<string, Ending>();
  #size = 0;

  constructor(core: { readonly machine: StateMachine }) {
    this.#core = core;
  }

  /** How many calls wait. */
  get size(): number {
    return this.#size;
  }

  /**
   * Waits for the end of the grant, which will be broken at `endsMs` or sooner. Answers at once if
   * it has ended already: the response that announced the break may be an old one.
   */
  wait(key: string, endsMs: number, waiter: GrantEndWaiter): void {
    const { machine } = this.#core;
    const truth = requestStatus(machine.state, key);
    if (truth.kind !== "granted" || !isBreaking(machine, key, endsMs)) {
      waiter.grantEnded(truth.kind === "entryEnded" ? truth.reason : "forgotten");
      return;
    }
    const { name, token } = truth.grant;
    const ending = this.#byKey.get(key) ?? { name, token, waiters: new Set() };
    ending.waiters.add(waiter);
    this.#byKey.set(key, ending);
    this.#size++;
  }

  leave(key: string, waiter: GrantEndWaiter): void {
    const ending = this.#byKey.get(key);
    if (ending?.waiters.delete(waiter) !== true) return;
    this.#size--;
    if (ending.waiters.size === 0) this.#byKey.delete(key);
  }

  ended(key: string, reason: EndReason): void {
    const ending = this.#byKey.get(key);
    if (ending === undefined) return;
    this.#byKey.delete(key);
    this.#size -= ending.waiters.size;
    for (const waiter of ending.waiters) waiter.grantEnded(reason);
  }

  /** The state was replaced: checks every grant again. */
  restored(): void {
    for (const [key, { name, token }] of [...this.#byKey].sort(byKey)) {
      const reason = endOf(this.#core.machine, key, name, token);
      if (reason !== null) this.ended(key, reason);
    }
  }
}

const byKey = ([a]: readonly [string, Ending], [b]: readonly [string, Ending]): number =>
  a < b ? -1 : 1;

/**
 * A repeated break can only move the deadline earlier. A later grant with the same key is either
 * not being broken or has a later deadline.
 */
function isBreaking(machine: StateMachine, key: string, endsMs: number): boolean {
  const standing = checkGrant(machine.state, { key });
  if (!standing.held) return false;
  const { asked, endsMs: standsUntilMs = Number.POSITIVE_INFINITY } = standing.request;
  return asked?.breaks === true && standsUntilMs <= endsMs;
}

/**
 * How the grant has ended; null if it is still held. Readers share a token, so they are identified
 * by key.
 */
function endOf(machine: StateMachine, key: string, name: string, token: number): EndReason | null {
  const truth = requestStatus(machine.state, key);
  if (truth.kind === "granted" && truth.grant.token === token) return null;
  const standing = checkGrant(machine.state, { name, token });
  if (!standing.held && isEnd(standing.reason)) return standing.reason;
  return truth.kind === "entryEnded" ? truth.reason : "forgotten";
}

const isEnd = (reason: EndReason | "waiting" | "never" | "ambiguous"): reason is EndReason =>
  reason !== "waiting" && reason !== "never" && reason !== "ambiguous";
