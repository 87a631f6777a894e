/**
 * Passes calls to the coordinator. Cheap calls run immediately. Expensive writes are queued here
 * while their windows are full. Expensive reads only get their source, because the replica queues
 * them after their barrier. See docs/internals/expensive-requests.md.
 *
 * The writes of a connection must reach the log in the order in which they were sent, so later
 * writes wait behind a queued write. Keep-alives and reads do not wait. The exception is a
 * read-only transaction, which waits because it must see the writes that were sent before it.
 *
 * Only expensive writes count towards a window. Every operation that can wait for another client
 * is cheap, so a waiter never has room that the holder needs.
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
  ReadSource,
  Receipt,
} from "../../replica/coordinator/index.js";
import type { Source } from "../../transport/fairness/source.js";
import { decodedBytes } from "../calls/measure.js";
import type { Params } from "../calls/validation.js";
import { API_LIMITS, type ApiLimits } from "../limits.js";
import { type Cost, costOf, type KeysIn, LARGE_VALUE_BYTES } from "./cost.js";
import { type Ending, WriteQueue } from "./write-queue.js";

const OVERLOADED: Failure = {
  code: "OVERLOADED",
  message: "too many expensive writes from this client are queued; send fewer at a time",
};

const LEADERLESS: Failure = {
  code: "UNAVAILABLE",
  message: "no leader is known; nothing was done, so retry on this or another node",
};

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
  /** If absent, every range is assumed to be large, and the cluster has no distance. */
  readonly coordinator?: Pick<
    Coordinator,
    "keysIn" | "position" | "commitDistanceMs" | "expensiveReads"
  >;
  readonly limits?: ApiLimits;
}

export class FairCalls {
  readonly #writes: WriteQueue;
  readonly #coordinator: FairCallsOptions["coordinator"];
  readonly #keysIn: KeysIn | undefined;

  constructor({ clock, coordinator, limits = API_LIMITS }: FairCallsOptions) {
    this.#coordinator = coordinator;
    this.#keysIn = coordinator && (range => coordinator.keysIn(range));
    this.#writes = new WriteQueue(
      clock,
      limits,
      isWorstCase => coordinator?.commitDistanceMs?.(isWorstCase) ?? 0,
    );
  }

  /** How long the oldest call in each queue has waited, or 0 for an empty queue. */
  get oldestWaitMs(): { readonly read: number; readonly write: number } {
    const read = this.#coordinator?.expensiveReads?.oldestWaitMs() ?? 0;
    return { read, write: this.#writes.oldestWaitMs };
  }

  /** Like `connection.call`, but schedules expensive calls fairly. */
  call<Name extends OperationName>(
    source: ReadSource,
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
    const cost = costOf(name, params as Params, this.#keysIn, context.namespace !== undefined);
    // A read-only transaction with an Idempotency-Key goes through the log.
    const isRead = cost?.isRead && !(name === "kv.txn" && context.idempotencyKey !== undefined);
    const isExpensiveWrite = cost !== null && !isRead;
    const own = isRead ? Object.assign({ source }, context) : context;
    if (!isExpensiveWrite && !isBehind) return connection.call(name, params, own, done);
    const deferred = new DeferredCall();
    context.memory?.keep();
    this.#writes.run({
      source,
      bytes: cost?.bytes ?? 0,
      largeBytes: isExpensiveWrite ? largeBytesOf(cost, params) : 0,
      isHeavy: isExpensiveWrite && cost.isOnlyLarge !== true,
      start: over => {
        // The outcome does not show whether a failed write was replicated.
        const receipt: Receipt = { applyMs: null };
        const call = connection.call(name, params, Object.assign({ receipt }, own), outcome => {
          over(endingOf(outcome, receipt));
          done(outcome);
        });
        context.memory?.drop();
        deferred.begun(call);
      },
      reject: () => {
        context.memory?.drop();
        done({ ok: false, failure: this.#rejection() });
      },
    });
    return deferred;
  }

  /** The queue stands still without a leader, which is not the client's fault. */
  #rejection(): Failure {
    return this.#coordinator?.position().hasLeader === false ? LEADERLESS : OVERLOADED;
  }

  /** Records that a client has connected, which suggests that more connections are waiting. */
  connected(): void {
    this.#coordinator?.expensiveReads?.connected();
  }

  /** Rejects the queued calls of a client that has disconnected. */
  disconnected(source: Source): void {
    this.#coordinator?.expensiveReads?.disconnected(source);
    this.#writes.rejectWaiting(source);
  }

  /**
   * Like `disconnected`, but also stops tracking running writes, because a closed coordinator
   * connection never completes them.
   */
  connectionClosed(source: Source): void {
    this.disconnected(source);
    this.#writes.forgetRunning(source);
  }

  /** Discards all queued writes. */
  stop(): void {
    this.#writes.stop();
  }
}

/** The keys and steps of a long transaction can take more bandwidth than its values. */
function largeBytesOf({ bytes, isOnlyLarge }: Cost, params: object): number {
  const allBytes = isOnlyLarge ? bytes : decodedBytes(params);
  return allBytes > LARGE_VALUE_BYTES ? allBytes : 0;
}

function endingOf(outcome: Outcome, { applyMs }: Receipt): Ending {
  if (outcome.ok || applyMs !== null) return { applyMs: applyMs ?? 0 };
  return outcome.failure.code === "OUTCOME_UNKNOWN" ? "timedOut" : "rejected";
}
