/**
 * Sequences after a restore (since format 8). The copy does not know which numbers were issued
 * after it was taken, or which sequences were created, but the application does. No number is
 * issued in the quiet time, or by a held sequence, so that an operator can first set the sequences.
 */
import { checkRoom } from "../../../core/budget/room.js";
import { type Refusal, refuse } from "../../../kernel/command/result.js";
import { SINCE } from "../../../kernel/formats.js";
import type { ReadonlyState, ReplicatedState } from "../../../machine/replicated-state.js";
import type { Sequence } from "./sequences.js";

/** Must precede the jump, because a sequence can be set back as far as its number in the copy. */
export function markSequencesRestored({ sequences }: ReplicatedState): void {
  const all: Sequence[] = [];
  sequences.records.scan("", null, (_name, sequence) => all.push(sequence) > 0);
  for (const { name, next, lowest = next } of all)
    sequences.set({ name, next, lowest, isUnset: true });
}

export function isHeldSequence({ restore, sequences }: ReadonlyState, name: string): boolean {
  if (restore?.holdsSequences !== true) return false;
  const sequence = sequences.get(name);
  return sequence === undefined || sequence.isUnset === true;
}

/**
 * A hold harms nobody in a cluster without sequences. The first rejected request adds its sequence
 * to the list, so the hold matters as soon as a program needs a number.
 */
export const holdMatters = ({ restore, sequences }: ReadonlyState): boolean =>
  restore?.holdsSequences === true && sequences.records.size > 0;

/** Items can die only because they wait for a number, so they must stay until they are requeued. */
export const isExpirySuspended = (state: ReadonlyState): boolean =>
  holdMatters(state) && state.entryFormat >= SINCE.noExpiryInHold;

/**
 * An earlier format cannot suspend the expiry, so the nodes keep such a queue's items from dying:
 * they propose no claim. This starts before the hold matters, because an item that makes the first
 * request for a number may be in its last attempt.
 */
export const waitsForRelease = (state: ReadonlyState, queue: string): boolean =>
  holdsQueues(state) && state.workQueues.get(queue)?.settings.keepDeadMs !== undefined;

const holdsQueues = ({ restore, entryFormat }: ReadonlyState): boolean =>
  restore?.holdsSequences === true && entryFormat < SINCE.noExpiryInHold;

/** Counts the queues that wait for the release, and whose workers would otherwise have items. */
export function countHeldQueues(state: ReadonlyState): number {
  if (!holdsQueues(state)) return 0;
  const { workQueues } = state;
  return workQueues.records
    .values("", null)
    .filter(({ name }) => waitsForRelease(state, name) && workQueues.get(name)?.counts.ready)
    .length;
}

/** The number of held sequences that are in the copy or have been requested since. */
export const countHeldSequences = ({ restore, sequences }: ReadonlyState): number =>
  restore?.holdsSequences === true ? sequences.unsetCount : 0;

/** The number of sequences whose next number is the result of the jump. */
export const countJumpingSequences = ({ restore, sequences }: ReadonlyState): number =>
  restore === null || restore.holdsSequences || restore.keepsSequences ? 0 : sequences.unsetCount;

/** The lowest number to which the sequence can be set. */
export function lowestInSequence({ sequences }: ReadonlyState, name: string): number {
  const sequence = sequences.get(name);
  return sequence?.lowest ?? sequence?.next ?? 1;
}

/**
 * Returns the record of a sequence that was set. An operator can correct a mistake until the
 * sequence is used. A program that seeds its sequence at each start does not end the hold.
 */
export function afterSet(state: ReplicatedState, set: Sequence, afterRestore: boolean): Sequence {
  const before = state.sequences.get(set.name);
  const isRecovering = state.restore !== null && (state.isQuiet || state.restore.holdsSequences);
  const lowest = before === undefined && isRecovering ? 1 : before?.lowest;
  if (lowest === undefined) return set;
  return { ...set, lowest, isUnset: !afterRestore && before?.isUnset !== false };
}

export function checkMayIssue(state: ReplicatedState, name: string): Refusal | null {
  if (state.restore === null) return null;
  if (isHeldSequence(state, name)) return refuse("UNAVAILABLE", { name, isHeld: true });
  const quietForMs = state.quietTime.untilMs - state.clusterTimeMs;
  return quietForMs > 0 ? refuse("UNAVAILABLE", { name, quietForMs }) : null;
}

/**
 * Lists a held sequence that is missing from the copy, so that the operator learns that a program
 * needs it. This is the only change that a rejected command makes.
 */
export function listIfHeld(state: ReplicatedState, { code, details }: Refusal): void {
  const { sequences } = state;
  const { name, isHeld } = details;
  if (code !== "UNAVAILABLE" || isHeld !== true || typeof name !== "string") return;
  const growth = sequences.growth(name);
  if (growth > 0 && checkRoom(state, "overhead", growth) === null)
    sequences.set({ name, next: 1, lowest: 1, isUnset: true });
}
