/** Enforces the timeouts of calls and waits, and detects connections that do not respond. */
import { DEMAND, type Demand } from "../connection/patience.js";
import type { Call } from "./call.js";
import type { Dispatcher } from "./dispatcher.js";
import { outOfTime, waitOver } from "./failures.js";

/** The interval between checks while an overdue response may still be in transit. */
const LOOK_AGAIN_MS = 250;
const LONGEST_ANSWER_MS = 60_000;

/** Checks the timeouts of all calls, and returns when to check again. */
export function checkTimeouts(dispatcher: Dispatcher, nowMs: number): number {
  const { calls, link, outage, outbox } = dispatcher;
  let nextMs = outage.look(nowMs);
  let isSilent = false;
  let isStuck = false;
  let hasLease: boolean | undefined;
  for (const call of calls.all()) {
    const { answerByMs } = call;
    if (answerByMs > nowMs) nextMs = Math.min(nextMs, answerByMs);
    else if (isStillComing(dispatcher, call, nowMs))
      nextMs = Math.min(nextMs, nowMs + LOOK_AGAIN_MS);
    else {
      if (!call.isOverdue) markOverdue(dispatcher, call);
      hasLease ??= link.hasValidLease;
      const isKeepAlive = call.op === "lease.keepalive";
      const suspectAtMs =
        isKeepAlive && hasLease
          ? answerByMs
          : link.patience.suspectAtMs(demandOf(call), call.sentAtMs, answerByMs, hasLease);
      isSilent ||= suspectAtMs <= nowMs;
      isStuck ||= suspectAtMs <= nowMs && hasLease && suspectAtMs !== answerByMs;
      if (suspectAtMs > nowMs) nextMs = Math.min(nextMs, suspectAtMs);
    }
    nextMs = Math.min(nextMs, checkCall(dispatcher, call, nowMs));
  }
  dispatcher.isStuck = isStuck;
  if (!isSilent) return nextMs;
  if (!link.isInDoubt) outbox.onSilence();
  link.doubt("a request got no response");
  return link.isInDoubt ? Math.min(nextMs, nowMs + LOOK_AGAIN_MS) : nextMs;
}

/**
 * Called for a final response to `call`, which may show that the connection need not be replaced. A
 * node that is cut off from the cluster can still answer a request that needs no quorum.
 */
export function noteResponse({ link, isStuck }: Dispatcher, call: Call): void {
  const { patience } = link;
  if (!patience.isAtRest) patience.answered(demandOf(call), !call.isOverdue && call.needsQuorum);
  if (!link.isInDoubt) return;
  if (call.op === "lease.keepalive" ? !isStuck : call.isOverdue && call.needsQuorum) link.trust();
}

export function demandOf(call: Call): Demand {
  if (call.op === "lease.keepalive" || !call.needsQuorum) return DEMAND.probe;
  return call.isWrite ? DEMAND.write : DEMAND.read;
}

function markOverdue(dispatcher: Dispatcher, call: Call): void {
  call.isOverdue = true;
  allowLongerAnswer(dispatcher, call);
  call.onStalled?.();
}

/** Enforces the caller's timeouts and starts a retry that is due. Returns when to check again. */
function checkCall(dispatcher: Dispatcher, call: Call, nowMs: number): number {
  let nextMs = Number.POSITIVE_INFINITY;
  if (call.state === "heldBack") {
    if (call.waitEndMs <= nowMs) dispatcher.fail(call, waitOver(call));
    else nextMs = call.waitEndMs;
  }
  if (call.deadlineMs <= nowMs) {
    if (call.settled) dispatcher.drop(call);
    else dispatcher.giveUp(call, outOfTime(call, dispatcher.link.lastFailure));
  }
  if (call.state === "done") return nextMs;
  nextMs = Math.min(nextMs, call.deadlineMs);
  if (call.state !== "parked") return nextMs;
  if (call.retryAtMs > nowMs) return Math.min(nextMs, call.retryAtMs);
  if (nowMs < call.retryUntilMs) dispatcher.enqueue(call);
  else dispatcher.fail(call, outOfTime(call, dispatcher.link.lastFailure));
  return nextMs;
}

/**
 * Gives an overdue read a longer timeout on the next connection if the platform does not report
 * partial frames. On such a platform, a large response that is arriving slowly looks like a dead
 * connection.
 */
function allowLongerAnswer({ link }: Dispatcher, call: Call): void {
  if (!call.isWrite && !link.seesPartialFrames)
    call.answerWithinMs = Math.min(call.answerWithinMs * 2, LONGEST_ANSWER_MS);
}

/**
 * Returns whether a frame is still arriving. That frame may contain the overdue response, or the
 * response may be queued behind the frame.
 */
const isStillComing = ({ link }: Dispatcher, call: Call, nowMs: number): boolean =>
  nowMs < call.sentAtMs + call.longestAnswerMs && link.isReceiving(nowMs);
