/** Handles responses and events by settling calls, retrying them, or passing events to streams. */
import { type ErrorCode, isTransient } from "holdfast-protocol";
import { TokenExchange } from "../connection/token-exchange.js";
import { errorFrom, type HoldfastError, type TakenError } from "../errors.js";
import type { Platform } from "../platform.js";
import { fieldsOf, invalidResponseError } from "../protocol/parse.js";
import { type Call, type Fields, KEEPALIVE, STREAM } from "./call.js";
import type { Dispatcher } from "./dispatcher.js";
import { errorFor, outcomeUnknown, rejectedInDoubt, storedAuthFailure } from "./failures.js";
import { backoffMs, streamRetryAtMs } from "./outage.js";
import { TokenCheck } from "./token-check.js";

/**
 * The retry delay after a token was rejected. The delay is constant, because with random delays a
 * later request could be resent before an earlier request.
 */
const DENIED_BACKOFF_MS = 500;

/**
 * A node sends these errors before it looks for a stored response, so they say nothing about an
 * earlier attempt. During an upgrade, an older node may not understand what a newer node applied.
 */
const BEFORE_DEDUPLICATION: ReadonlySet<string> = new Set([
  "NOT_AUTHENTICATED",
  "TOO_MANY_LOGINS",
  "UNKNOWN_OPERATION",
  "UNKNOWN_FIELD",
  "INVALID_PARAMETER",
]);

export interface RequestsWatcher {
  /** Called when a response shows whether the node can serve requests. */
  onService(isServing: boolean): void;
  /** Called for each successful response to a call that needs a quorum. */
  onServed(call: Call): void;
  onMembersChanged?(): void;
}

/**
 * How the client reacts to an error response.
 *
 * - `retry`: Resend with the same id after a delay.
 * - `retryDenied`: Resend a release after a delay, with a new id.
 * - `renumber`: Resend with a new id immediately.
 * - `renewToken`: Resend with a new token, and with a new id if that is necessary and safe.
 * - `fail`: Report the error to the caller.
 */
type Reaction = "retry" | "retryDenied" | "renumber" | "renewToken" | "fail";

function reactionTo(call: Call, code: ErrorCode, mayRenew: boolean): Reaction {
  if (isTransient(code)) return "retry";
  if (code === "OUTCOME_UNKNOWN" && call.isWrite && !call.isAtMostOnce) return "retry";
  // The request id is too old. If the request may have taken effect, resending it with a new id
  // could apply it twice. Releases are resent anyway, because they must be applied and a duplicate
  // release is harmless.
  if (code === "REQUEST_EXPIRED" && (!call.isOutcomeUnknown || call.policy.untilAnswered === true))
    return "renumber";
  if (code === "NOT_AUTHENTICATED" && mayRenew && !call.isReauthenticated) return "renewToken";
  // Keep retrying a release. The lease survives if the client authenticates again, so a dropped
  // release would leave the lock held and block other clients.
  if (code === "NOT_AUTHENTICATED" && call.policy.retriesAuthFailure === true) return "retryDenied";
  return "fail";
}

export class Responses {
  readonly #platform: Platform;
  readonly #dispatcher: Dispatcher;
  readonly #watcher: RequestsWatcher;
  readonly #tokens: TokenExchange;
  readonly #tokenCheck: TokenCheck;
  /** The listener for `lost`, `leaseEnded`, `itemLost` and `yield` events. */
  onLost: (event: Fields) => void = () => {};

  constructor(platform: Platform, dispatcher: Dispatcher, watcher: RequestsWatcher) {
    this.#platform = platform;
    this.#dispatcher = dispatcher;
    this.#watcher = watcher;
    this.#tokens = new TokenExchange(platform, dispatcher.link);
    this.#tokenCheck = new TokenCheck(dispatcher);
  }

  /** Handles the messages of one frame. Throws MessageError if a message is invalid. */
  receive(messages: readonly unknown[]): void {
    for (const raw of messages) {
      const message = fieldsOf(raw, "a message");
      const { id, ok, error, event } = message;
      if (event !== undefined) this.#event(event, id, message);
      else if (typeof id !== "number") continue;
      else if (ok !== undefined) this.#answered(id, fieldsOf(ok, "an answer"));
      else if (error !== undefined) this.#rejected(id, fieldsOf(error, "an error"));
    }
  }

  /**
   * Returns whether `error` is a rejection of the token and a new token may become available, in
   * which case a retry may succeed.
   */
  mayGetToken({ code, message }: HoldfastError, isStream: boolean): boolean {
    return code === "NOT_AUTHENTICATED" && this.#tokens.mayGetNewToken(message, isStream);
  }

  #event(event: unknown, id: unknown, message: Fields): void {
    if (event === "lost" || event === "leaseEnded" || event === "yield" || event === "itemLost") {
      this.onLost(message);
      return;
    }
    if (event === "features" && Array.isArray(message.features))
      this.#dispatcher.link.features = message.features;
    if (event === "membersChanged") this.#watcher.onMembersChanged?.();
    if (typeof id !== "number") return;
    const { calls, sinks } = this.#dispatcher;
    if (event === "position") {
      const call = calls.get(id);
      if (call?.settled === false) call.onPosition?.(message);
    } else sinks.of(id)?.onEvent(message);
  }

  #answered(id: number, ok: Fields): void {
    const { calls, outage, outbox } = this.#dispatcher;
    const call = calls.get(id);
    if (call === undefined) return;
    outbox.answered(call);
    outage.answered(call);
    if (call.settled) {
      this.#dispatcher.abandoned.whileUndoing(call, () => {
        this.#finished(call);
        undo(call, ok);
      });
      return;
    }
    this.#finished(call);
    // Removing the call can abort its signal.
    if (call.settled) {
      undo(call, ok);
      return;
    }
    call.settled = true;
    try {
      call.resolve(call.decode(ok, call));
    } catch (error) {
      call.reject(invalidResponseError(call.op, error));
    }
    // Detach only now, because a promise returned by `decode` may need the signal.
    call.detachSignal();
    if (!call.needsQuorum) return;
    this.#tokens.accepted();
    // A node resumes a stream from its own history, even without a quorum.
    if (call.policy !== STREAM) this.#watcher.onService(true);
    this.#watcher.onServed(call);
  }

  /** Removes a call that has its final response. */
  #finished(call: Call): void {
    const { policy } = this.#dispatcher.link;
    this.#dispatcher.drop(call);
    if (call.policy === KEEPALIVE) policy.renewed();
    // A node that is cut off from the cluster can still answer a request that needs no quorum.
    if (!this.#dispatcher.isBusy && call.needsQuorum) policy.rested();
  }

  #rejected(id: number, wire: TakenError): void {
    const { calls, link, outage, outbox } = this.#dispatcher;
    const call = calls.get(id);
    const error = call === undefined ? errorFrom(wire) : errorFor(call, wire);
    if (id === 0) {
      link.reconnect(error.message);
      return;
    }
    if (call === undefined) return;
    outbox.answered(call);
    if (error.code === "OUTCOME_UNKNOWN" && call.isWrite) call.isOutcomeUnknown = true;
    const hasNothingToUndo = call.settled && call.undo !== null && !call.isOutcomeUnknown;
    if (call.isUnwantedLease || (hasNothingToUndo && isTransient(error.code))) {
      this.#dispatcher.drop(call);
      return;
    }
    // A node checks permissions only after it has accepted the token.
    if (error.code === "PERMISSION_DENIED") this.#tokens.accepted();
    const reaction = reactionTo(call, error.code, link.hasNewTokens && !call.isAuthFailureFinal);
    if (reaction !== "retry") outage.served(call);
    const isFinal = reaction === "fail" && call.isAuthFailureFinal;
    if (isFinal || !this.mayGetToken(error, call.policy === STREAM)) {
      this.#react(reaction, call, error);
      return;
    }
    if (this.#needsNewId(call)) this.#dispatcher.renumber(call);
    this.#park(call, error);
    call.isReauthenticated = true;
    this.#tokenCheck.rejected(call, error.message);
  }

  #react(reaction: Reaction, call: Call, error: HoldfastError): void {
    switch (reaction) {
      case "retry":
        this.#park(call, error);
        return;
      case "retryDenied":
        this.#dispatcher.renumber(call);
        this.#park(call, error);
        return;
      case "renumber":
        call.isPossibleDuplicate ||= call.isOutcomeUnknown;
        this.#resend(call, true);
        return;
      case "renewToken":
        call.isReauthenticated = true;
        this.#resend(call, this.#needsNewId(call));
        this.#dispatcher.link.renewToken(error.message);
        return;
      case "fail": {
        this.#finished(call);
        const final = finalError(call, error);
        if (final.outcome === "unknown") call.onUnknown?.(call);
        if (call.settled || call.recover?.(error, call) === true) return;
        call.settleFailed(final);
      }
    }
  }

  /**
   * Whether a call gets a new id after its token was rejected. The next connection resends calls in
   * the order of their ids, so a call keeps its id unless the rejection may be stored under it. A
   * new id could also apply a write twice, which is harmless only for a release.
   */
  #needsNewId(call: Call): boolean {
    const mayBeStored =
      call.isAuthFailureFinal || !this.#dispatcher.link.features.includes("retryAfterLogin");
    return mayBeStored && (!isInDoubt(call) || call.policy.retriesAuthFailure === true);
  }

  #resend(call: Call, hasNewId: boolean): void {
    this.#dispatcher.outbox.settled(call);
    if (hasNewId) this.#dispatcher.renumber(call);
    this.#dispatcher.enqueue(call);
  }

  /** Retries `call` after a delay, or when the outage is over. */
  #park(call: Call, error: HoldfastError): void {
    const { deadlines, link, outage, outbox } = this.#dispatcher;
    // A node that has no room for another stream still serves the client's other requests.
    const isStreamOverload = call.policy === STREAM && error.code === "OVERLOADED";
    const isRecovering = isRecoveryError(error);
    call.awaitsRecovery = isRecovering;
    const isDenied = error.code === "NOT_AUTHENTICATED";
    // A rejected token says nothing about the quorum.
    if (!isStreamOverload && !isRecovering && !isDenied) this.#watcher.onService(false);
    const nowMs = this.#platform.monotonicMs();
    outbox.settled(call);
    let retryAtMs = isRecovering ? null : outage.rejected(call, error);
    if (retryAtMs === null) {
      retryAtMs = isStreamOverload
        ? streamRetryAtMs(this.#platform, call.attempts)
        : nowMs +
          (isDenied ? DENIED_BACKOFF_MS : backoffMs(this.#platform, link.policy, call.attempts));
      call.lastFailure = error;
      call.attempts += 1;
      call.state = "parked";
      call.retryAtMs = retryAtMs;
      // Such a rejection can last long, and need not affect other requests.
      if (isDenied || error.code === "UNAVAILABLE" || error.code === "OVERLOADED")
        this.#dispatcher.abandoned.forget(call);
    }
    // A node without a quorum can report a quiet time too, so another call must test an outage.
    if (isRecovering) outage.dropped(call);
    deadlines.add(retryAtMs, nowMs);
    call.onStalled?.();
    call.onRetry?.(error);
    if (error.code === "SHUTTING_DOWN") link.reconnect(error.message);
  }
}

/** Whether a restored cluster rejects only this request, for a held sequence or its quiet time. */
const isRecoveryError = ({ details }: HoldfastError): boolean =>
  details.isHeld === true || details.quietForMs !== undefined;

/** Whether an attempt before the one that was just rejected may have taken effect. */
const isInDoubt = (call: Call): boolean => call.isWrite && call.isOutcomeUnknown;

export function finalError(call: Call, error: HoldfastError): HoldfastError {
  if (call.isPossibleDuplicate)
    return outcomeUnknown(call, `the request was resent and then failed with ${error.message}`);
  if (!isInDoubt(call) || !BEFORE_DEDUPLICATION.has(error.code)) return error;
  const isStored = call.isAuthFailureFinal && error.code === "NOT_AUTHENTICATED";
  return isStored ? storedAuthFailure(call) : rejectedInDoubt(error);
}

/** Undoes the result of a call whose caller has given up. An invalid result cannot be undone. */
function undo(call: Call, ok: Fields): void {
  try {
    call.undo?.(ok);
  } catch (error) {
    call.lastFailure = invalidResponseError(call.op, error);
  }
}
