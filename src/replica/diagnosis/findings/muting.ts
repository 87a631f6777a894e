/** Applies mutes to findings. Mutes are applied when findings are read, so they act immediately. */
import { muteOf, type ReadonlyState } from "../../../state/index.js";
import { byUrgency, type Finding } from "./finding.js";

/**
 * A set consists of locks and has the permissions of a lock, so its mutes are stored as a lock's.
 */
export const mutedAs = (kind: Finding["kind"]): Exclude<Finding["kind"], "partitions"> =>
  kind === "partitions" ? "lock" : kind;

/**
 * Turns each muted finding into a notice. Exit codes and alerts ignore notices, even in clients
 * that predate mutes. `findings` must be sorted by urgency, and so is the result.
 */
export function withMutes(
  state: ReadonlyState,
  findings: readonly Finding[],
  wallMs: number,
): readonly Finding[] {
  if (state.mutes.size === 0) return findings;
  const marked = findings.map((finding): Finding => {
    const { kind, name, code, severity } = finding;
    const mute = muteOf(state, { subject: mutedAs(kind), name, code }, wallMs);
    if (mute === undefined) return finding;
    const muted = {
      severity,
      ...(mute.by === "" ? {} : { by: mute.by }),
      why: mute.why,
      endsInMs: mute.untilWallMs - wallMs,
      ...(mute.code === "" ? { allCodes: true } : {}),
    };
    return { ...finding, severity: "notice", muted };
  });
  return marked.sort(byUrgency);
}
