/** Lets the lists of every feature use the survey that the diagnosis has taken. */

import type { Diagnosed } from "../../diagnosis/diagnosis.js";
import { isFailure } from "../results/failure.js";
import { type PendingCall, withState } from "./call.js";

export type AnyCall = Pick<PendingCall<"diagnosis.list">, "core" | "caller" | "context" | "fail">;

/** Runs `read` on this node's state, after the pending quick calls. */
export const asLongRead = (call: AnyCall, read: () => void): void =>
  withState(call, { consistency: "serializable" }, read, true);

/**
 * Passes a survey to `use`. The callback runs as a long read, because it may search all names in
 * the survey, and because any number of calls may have been waiting for that survey.
 */
export function withSurvey(call: AnyCall, use: (diagnosed: Diagnosed) => void): void {
  call.core.diagnosis.latest(diagnosed => {
    if (isFailure(diagnosed)) call.fail(diagnosed);
    else asLongRead(call, () => use(diagnosed));
  });
}
