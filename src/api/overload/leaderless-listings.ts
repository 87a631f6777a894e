/**
 * Fails queued listings together when there is no leader. The memory limit admits only a few large
 * listings at a time. If each of them waited for its own timeout, they would block the queue of
 * expensive reads, and most callers would get `OVERLOADED` instead of the cause.
 */
import type { Clock } from "../../base/ports.js";
import type { Connection, Failure } from "../../replica/coordinator/index.js";
import type { ApiLimits } from "../limits.js";

type Target = Pick<Connection, "call">;

export class LeaderlessListings {
  readonly #clock: Clock;
  readonly #limits: ApiLimits;
  readonly #hasLeader: () => boolean;
  /** The outcome of the last large listing that was unavailable. */
  #last: { readonly ok: false; readonly failure: Failure } | null = null;

  constructor(clock: Clock, limits: ApiLimits, hasLeader: () => boolean) {
    this.#clock = clock;
    this.#limits = limits;
    this.#hasLeader = hasLeader;
  }

  /**
   * Returns the target on which to start a call that is queued now. A large listing fails at its
   * start if another one was unavailable in the meantime, and there is still no leader.
   */
  guard(connection: Target, params: object, workingBytes: number): Target {
    const { maxRunningCalls, maxRunningCallBytes } = this.#limits;
    const isLarge = workingBytes * maxRunningCalls > maxRunningCallBytes;
    const { consistency } = params as { readonly consistency?: string };
    if (!isLarge || consistency === "serializable") return connection;
    const before = this.#last;
    return {
      call: (name, listing, context, done) => {
        const last = this.#last;
        if (last !== null && last !== before && !this.#hasLeader()) {
          // A failure starts the next call, so a synchronous one would recurse through the queue.
          this.#clock.after(0, () => done(last));
          return { cancel: () => {} };
        }
        return connection.call(name, listing, context, outcome => {
          if (!outcome.ok && outcome.failure.code === "UNAVAILABLE") this.#last = { ...outcome };
          done(outcome);
        });
      },
    };
  }
}
