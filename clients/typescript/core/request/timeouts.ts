/** Enforces the timeouts of calls and waits. */
import type { Call } from "./call.js";
import type { Dispatcher } from "./dispatcher.js";
import { timeoutError, waitTimeoutError } from "./failures.js";

/** Checks the timeouts of all calls, and returns when to check again. */
export function checkTimeouts(dispatcher: Dispatcher, nowMs: number): number {
  let nextMs = dispatcher.outage.retryIfDue(nowMs);
  for (const call of dispatcher.calls.all()) {
    if (call.stalledAtMs <= nowMs) call.onStalled?.();
    else nextMs = Math.min(nextMs, call.stalledAtMs);
    nextMs = Math.min(nextMs, checkCall(dispatcher, call, nowMs));
  }
  return nextMs;
}

/** Enforces the caller's timeouts and starts a retry that is due. Returns when to check again. */
function checkCall(dispatcher: Dispatcher, call: Call, nowMs: number): number {
  let nextMs = Number.POSITIVE_INFINITY;
  if (call.state === "heldBack") {
    if (call.waitEndMs <= nowMs) dispatcher.fail(call, waitTimeoutError(call));
    else nextMs = call.waitEndMs;
  }
  if (call.deadlineMs <= nowMs) {
    if (call.settled) dispatcher.drop(call);
    else dispatcher.giveUp(call, timeoutError(call, causeOfDelay(dispatcher, call)));
  }
  if (call.state === "done") return nextMs;
  nextMs = Math.min(nextMs, call.deadlineMs);
  if (call.state !== "parked") return nextMs;
  if (call.retryAtMs > nowMs) return Math.min(nextMs, call.retryAtMs);
  if (nowMs < call.retryUntilMs) dispatcher.enqueue(call);
  else dispatcher.fail(call, timeoutError(call, dispatcher.link.lastFailure));
  return nextMs;
}

function causeOfDelay({ abandoned, link }: Dispatcher, call: Call): string {
  if (link.lastFailure !== "" || !abandoned.heldBack.has(call)) return link.lastFailure;
  return "it was not sent, because an earlier, cancelled request is still unanswered";
}
