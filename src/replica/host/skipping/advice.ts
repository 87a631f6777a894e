/**
 * The messages that a member prints before it exits because its state would differ from the
 * cluster's state. Operators follow these messages literally, so each message must be safe in every
 * situation in which it is printed. In particular, no message may recommend `--skip-command` for a
 * member that is still running, because that member may have applied the command.
 */
import type { LogFailure } from "../../../log/port/index.js";
import { FORMAT_RELEASES } from "../../../state/index.js";
import type { Verdict } from "./verdicts.js";

const REPLACE = "(holdfast member remove, then add it again with an empty data directory)";

const namesOf = ({ by }: Verdict): string => by.join(", ");

export const skipRejected = (id: string, verdict: Verdict): LogFailure => ({
  code: "SKIP_REJECTED",
  message:
    `the command ${id} cannot be skipped: it was applied by ${namesOf(verdict)}, and ` +
    "acknowledged writes may depend on it. Leave the other members running. Remove --skip-command, " +
    `and start this member with the version that runs on ${namesOf(verdict)}. If a majority of ` +
    `the members is running, you can instead replace this member ${REPLACE}`,
});

/**
 * The advice for a command that crashes this member now, although the member applied the command
 * successfully before a restart.
 */
export const APPLIED_BEFORE: string =
  "This member has applied the command before, and acknowledged writes may depend on it, so it " +
  "must not be skipped. Start this member with the version and settings that it last ran with";

export const skipRewritesHistory = (id: string): LogFailure => ({
  code: "SKIP_REJECTED",
  message: `the command ${id} cannot be skipped. ${APPLIED_BEFORE}`,
});

/**
 * The failure for a member that has reached a command that the cluster skips, but was started
 * without `--skip-command`.
 */
export const mustSkip = (id: string): LogFailure => ({
  code: "STATE_DIFFERS",
  message:
    `this member was about to apply the command ${id}, which the cluster skips. Leave the other ` +
    `members running, and start this member with --skip-command=${id} added to its flags`,
});

/** `isInSnapshot` means that a snapshot covers the command, so a restart does not replay it. */
export function stateDiffers(id: string, verdict: Verdict, isInSnapshot: boolean): LogFailure {
  const others = namesOf(verdict);
  const isSkipped = verdict.outcome === "skipped";
  const what = isSkipped
    ? `this member has applied the command ${id}, which was skipped by ${others}`
    : `this member has skipped the command ${id}, which was applied by ${others}`;
  const remedy =
    isSkipped && !isInSnapshot
      ? `start this member with --skip-command=${id} added to its flags`
      : `replace this member ${REPLACE}`;
  // The report of a serving leader is certain, because a majority has confirmed its history.
  const message = `${what}. Leave the other members running, and ${remedy}`;
  return { code: "STATE_DIFFERS", message };
}

export const memberTooOld = (name: string): LogFailure => ({
  code: "MEMBER_TOO_OLD",
  message:
    `the member ${name} runs a release that is too old to share a cluster with this version. ` +
    "Start this node with its previous release again, and upgrade every member to " +
    `${FORMAT_RELEASES[0]?.release} first. Alternatively, stop all members, and then start this ` +
    "version on all of them",
});

export const memberWillExit = (name: string): string =>
  `the member ${name} runs a release that is too old to share a cluster with this version, and ` +
  `cannot follow a leader of this version. Upgrade ${name}`;

export const flagIgnored = (id: string): string =>
  `--skip-command=${id} is rejected: the command is not known to have crashed a majority of the ` +
  "members, so this member applies it";

export const awaitsMembers = (id: string): string =>
  `waiting for the other members: the command ${id} is skipped only if it has crashed a majority ` +
  "of the members, and they are started with --skip-command";
