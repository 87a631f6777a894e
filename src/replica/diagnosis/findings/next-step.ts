/**
 * Chooses what an operator should do about a holder. The steps escalate from a yield request to a
 * break to a forced break, and a step that has been taken or cannot work is never offered.
 */
import { formatDuration } from "holdfast-protocol";
import type { ActiveRequest } from "../../../state/index.js";
import { command, type Finding, type Moment } from "./finding.js";
import { shownText } from "./words.js";

export type NextStep = Pick<
  Finding,
  "advice" | "action" | "command" | "force" | "pending" | "cannotBeNotified"
>;

/** The first step that can help, with its advice and the reason that a break records. */
export interface FirstStep {
  readonly step: "yield" | "break" | "force";
  readonly advice: string;
  readonly reason: string;
}

const NOT_NOTIFIED =
  "The holder uses etcd's API or wrote its key itself. It cannot be notified, so it would keep working after a break.";

export function nextStep(moment: Moment, holder: ActiveRequest, first: FirstStep): NextStep {
  const { asked, isPlainKey } = holder.request.extra;
  const known = {
    ...(isPlainKey ? { cannotBeNotified: true } : {}),
    ...pendingOf(moment, holder),
  };
  const offer = (step: FirstStep["step"], advice: string): NextStep => ({
    ...known,
    advice,
    ...actionOf(moment, holder, step, first.reason),
  });
  const left = formatDuration(known.pending?.endsInMs ?? 0);
  const by = asked === null || asked.by === "" ? "" : ` by ${shownText(moment.bytes, asked.by)}`;
  if (asked?.breaks === true) {
    const stop = isPlainKey
      ? `${NOT_NOTIFIED} Stop its process now, and then force the break.`
      : "To avoid the wait, stop the holder's process and then force the break.";
    return offer("force", `A break requested${by} takes effect in ${left}. ${stop}`);
  }
  if (first.step === "force") return offer("force", first.advice);
  if (isPlainKey)
    return offer("force", `${NOT_NOTIFIED} Stop its process first, and then break the lock.`);
  if (asked === null || first.step === "break") return offer(first.step, first.advice);
  const wasAsked = `The holder was asked${by} to release the lock`;
  if (asked.untilMs > moment.nowMs)
    return { ...known, advice: `${wasAsked} and has ${left} left to do so.` };
  return offer("break", `${wasAsked} but has not done so. The next step is to break the lock.`);
}

function pendingOf({ nowMs }: Moment, { request }: ActiveRequest): Pick<Finding, "pending"> {
  const { asked, deadlineMs } = request.extra;
  if (asked === null) return {};
  const { by, why, breaks, untilMs } = asked;
  const pending = {
    action: breaks ? "break" : "yield",
    ...(by === "" ? {} : { by }),
    ...(why === "" ? {} : { why }),
    endsInMs: Math.max(0, (breaks ? deadlineMs : untilMs) - nowMs),
  } as const;
  return { pending };
}

function actionOf(
  moment: Moment,
  { key, createRevision, request }: ActiveRequest,
  step: FirstStep["step"],
  reason: string,
): Pick<Finding, "action" | "command" | "force"> {
  if (step === "yield") return { action: "yield", ...command(moment, "yield", request.name) };
  // The command names the grant, so that it cannot break a later holder's grant. Readers may share
  // a token, so a reader is named by its key.
  const grant = request.mode === "shared" ? ["--key", key] : ["--token", String(createRevision)];
  const words = ["break", request.name, ...grant, "--reason", reason];
  if (step === "break") return { action: "break", ...command(moment, ...words) };
  return { action: "break", force: true, ...command(moment, ...words, "--force") };
}
