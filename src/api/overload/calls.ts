/**
 * Passes calls to the coordinator. Cheap calls run immediately. Expensive calls are
 * scheduled fairly among clients, so that an expensive call mainly delays the client that sent it.
 *
 * The writes of a connection must reach the log in the order in which they were sent, so later
 * writes wait behind a queued write. Keep-alives and cheap reads do not wait. The exception is a
 * read-only transaction, which waits because it must see the writes that were sent before it.
 *
 * Only expensive calls take a slot. Every operation that can wait for another client is cheap, so a
 * waiter never has a slot that the holder needs.
 */
import { OPERATION_TABLE, type OperationName, type ParamsOf } from "holdfast-protocol";
import type { Clock } from "../../base/ports.js";
import type {
  Call,
  CallContext,
  Connection,
  Coordinator,
  Failure,
  Outcome,
} from "../../replica/coordinator/index.js";
import type { ClientSource, Source } from "../../transport/fairness/source.js";
import type { Params } from "../calls/validation.js";
import { API_LIMITS, type ApiLimits } from "../limits.js";
import { costOf, type KeysIn } from "./cost.js";
import { LeaderlessListings } from "./leaderless-listings.js";
import { CallLimiter, type Ending } from "./limiter.js";

const overloaded = (what: string): Failure => ({
  code: "OVERLOADED",
  message: `too many expensive ${what} from this client are queued; send fewer at a time`,
});

/** A call that may not have started yet. */
class DeferredCall implements Call {
  #call: Call | null = null;
  #isCancelled = false;

  begun(call: Call): void {
    this.#call = call;
    if (this.#isCancelled) call.cancel();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#call?.cancel();
  }
}

const isOrdered = (name: OperationName): boolean => OPERATION_TABLE[name].retry !== "safe";

interface FairCallsOptions {
  readonly clock: Clock;
  /** If absent, every range is assumed to be large, and no call keeps memory. */
  readonly coordinator?: Pick<Coordinator, "keysIn" | "workingBytes" | "position">;
  readonly limits?: ApiLimits;
}

export class FairCalls {
  readonly #reads: CallLimiter;
  readonly #writes: CallLimiter;
  readonly #coordinator: FairCallsOptions["coordinator"];
  readonly #keysIn: KeysIn | undefined;
  readonly #leaderless: LeaderlessListings;

  constructor({ clock, coordinator, limits = API_LIMITS }: FairCallsOptions) {
    this.#coordinator = coordinator;
    this.#keysIn = coordinator && (range => coordinator.keysIn(range));
    const hasLeader = (): boolean => coordinator?.position().hasLeader ?? true;
    this.#leaderless = new LeaderlessListings(clock, limits, hasLeader);
    this.#reads = new CallLimiter({
      clock,
      firstRunning: 4,
      limits,
      waitLimit: "maxQueuedReadMs",
      blocksThread: true,
    });
    this.#writes = new CallLimiter({
      clock,
      firstRunning: 2,
      limits,
      waitLimit: "maxQueuedWriteMs",
      blocksThread: false,
    });
  }

  /** How long the oldest call in each queue has waited, or 0 for an empty queue. */
  get oldestWaitMs(): { readonly read: number; readonly write: number } {
    return { read: this.#reads.oldestWaitMs, write: this.#writes.oldestWaitMs };
  }

  /** Like `connection.call`, but schedules expensive calls fairly. */
  call<Name extends OperationName>(
    source: Source & Partial<Pick<ClientSource, "account">>,
    connection: Connection,
    name: Name,
    params: ParamsOf<Name>,
    context: CallContext,
    done: (outcome: Outcome<Name>) => void,
  ): Call {
    const { account } = source;
    // Keep-alives are never queued here, so only the memory budget limits their results.
    if (name === "lease.keepalive" && account !== undefined)
      return connection.call(name, params, { ...context, account }, done);
    const isBehind = isOrdered(name) && this.#writes.has(source);
    const cost = costOf(name, params as Params, this.#keysIn);
    if (cost === null && !isBehind) return connection.call(name, params, context, done);
    const isRead = cost?.isRead === true && !isBehind;
    const deferred = new DeferredCall();
    const workingBytes = this.#coordinator?.workingBytes(name, params) ?? 0;
    const target = this.#leaderless.guard(connection, params, workingBytes);
    (isRead ? this.#reads : this.#writes).run({
      source,
      bytes: cost?.bytes ?? 0,
      isOnlyLarge: cost?.isOnlyLarge === true,
      workingBytes,
      takesSlot: cost !== null,
      start: over => {
        const call = target.call(name, params, context, outcome => {
          over(endingOf(outcome));
          done(outcome);
        });
        deferred.begun(call);
      },
      refuse: () => done({ ok: false, failure: overloaded(isRead ? "reads" : "writes") }),
    });
    return deferred;
  }

  /**
   * Schedules an expensive read that is not an operation. `start` must call `over` when the read
   * has finished.
   */
  read(
    source: Source,
    {
      start,
      refuse,
    }: {
      readonly start: (over: () => void) => void;
      readonly refuse: (failure: Failure) => void;
    },
  ): void {
    this.#reads.run({
      source,
      bytes: 0,
      takesSlot: true,
      start: over => start(() => over("done")),
      refuse: () => refuse(overloaded("reads")),
    });
  }

  /**
   * Records that a client has connected, which suggests that more connections are waiting to be
   * accepted.
   */
  connected(): void {
    this.#reads.connected();
  }

  /** Rejects the queued calls of a client that has disconnected. */
  disconnected(source: Source): void {
    this.#reads.rejectWaiting(source);
    this.#writes.rejectWaiting(source);
  }

  /**
   * Like `disconnected`, but also stops tracking running calls, because a closed coordinator
   * connection never completes them.
   */
  connectionClosed(source: Source): void {
    this.disconnected(source);
    this.#reads.forgetRunning(source);
    this.#writes.forgetRunning(source);
  }

  /** Discards all queued calls. */
  stop(): void {
    this.#reads.stop();
    this.#writes.stop();
  }
}

/**
 * Classifies an outcome for the limiter. A write with an unknown outcome counts as `done` rather
 * than `failed`. Such a write ran until it timed out, so its duration reflects the load.
 */
const endingOf = (outcome: Outcome): Ending =>
  outcome.ok || outcome.failure.code === "OUTCOME_UNKNOWN" ? "done" : "failed";
