/**
 * Decides which messages to a follower can wait. Each message costs system calls and wakes the
 * follower, and each append also costs a disk sync. A follower without clients therefore gets
 * several commits' worth in one message. Every delay ends at the next tick at the latest.
 */
import { type LogIndex, logIndex } from "../../base/ids.js";
import type { Core } from "../core.js";
import type { Progress } from "../progress/progress.js";

/** A larger batch saves little, and would keep the follower busy when it is needed. */
const DELAYED_BYTES = 64 * 1024;

/** A new term and a new configuration are never delayed, because the follower acts on them. */
export const delaysCommit = (core: Core, { mayDelay, sentCommit, dueCommit }: Progress): boolean =>
  mayDelay &&
  sentCommit >= dueCommit &&
  sentCommit >= core.membership.currentIndex &&
  core.log.termAt(sentCommit) === core.term;

export const delaysEntries = (core: Core, progress: Progress): boolean =>
  progress.isSpare &&
  progress.state === "replicate" &&
  progress.next > core.log.baseIndex &&
  progress.next > progress.dueIndex &&
  core.transferee === null &&
  delaysCommit(core, progress) &&
  core.log.bytesBetween(logIndex(progress.next - 1), core.log.lastIndex) < DELAYED_BYTES;

/**
 * Marks the followers that were not needed to commit `index` as spare. The remaining nodes are a
 * quorum, and have just been the fastest.
 */
export function chooseSpares(core: Core, index: LogIndex): void {
  for (const progress of core.tracker.list) {
    progress.isSpare = progress.mayDelay && progress.match < index;
  }
}

/** True if a spare follower has not been sent an entry that is still uncommitted. */
export function withholdsUncommitted(core: Core): boolean {
  const { committed, lastIndex } = core.log;
  if (!core.isLeader || committed === lastIndex) return false;
  for (const progress of core.tracker.list) {
    if (progress.isSpare && progress.next <= lastIndex) return true;
  }
  return false;
}

/**
 * A follower acknowledges its batch after one tick and receives the next batch at the following
 * tick, so its report must last for two ticks.
 */
const TRUSTED_TICKS = 2;

/** Records whether a follower's acknowledgement says that it has clients. */
export function noteClients(progress: Progress, hasClients: boolean): void {
  if (hasClients) progress.endDelay();
  else progress.delayTicks = TRUSTED_TICKS;
}

/** Lets the next Ready send what was delayed until this tick. A spare follower stays spare. */
export function tickDelay({ log }: Core, progress: Progress): void {
  progress.dueIndex = log.lastIndex;
  progress.dueCommit = log.committed;
  if (progress.delayTicks > 1) progress.delayTicks -= 1;
  else progress.endDelay();
}

/** Lets the next Ready send everything that was delayed. */
export function endDelays(core: Core): void {
  for (const progress of core.tracker.list) progress.endDelay();
}
