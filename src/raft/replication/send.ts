/**
 * Builds the leader's messages to its followers. This happens once per event-loop iteration, when
 * the Ready is taken, so that all proposals from that iteration are sent together.
 */
import { type LogIndex, logIndex } from "../../base/ids.js";
import type { Core } from "../core.js";
import type { Entry } from "../message/entry.js";
import type { Progress } from "../progress/progress.js";
import type { Fetch } from "../ready.js";

/**
 * Sends each follower its missing entries, up to the limit of its flow-control window. A Ready
 * contains at most one append per follower, so that the caller can handle other input between
 * appends.
 */
export function sendToFollowers(core: Core): void {
  for (const progress of core.tracker.list) {
    if (progress.id === core.id) continue;
    if (progress.state !== "snapshot") sendEntries(core, progress);
    sendCommit(core, progress);
  }
}

/** True if {@link sendToFollowers} would send something. */
export function hasToSend(core: Core): boolean {
  for (const progress of core.tracker.list) {
    if (progress.id === core.id) continue;
    if (progress.state !== "snapshot" && maySend(core, progress)) return true;
    if (owesCommit(core, progress)) return true;
  }
  return false;
}

function maySend(core: Core, progress: Progress): boolean {
  if (progress.isFetching || awaitsOwnDisk(core, progress)) return false;
  if (progress.state === "probe") return !progress.paused && progress.reachable;
  const { windowEntries, windowBytes } = core.options;
  if (progress.next > core.log.lastIndex || progress.inFlight >= windowEntries) return false;
  const fromMemory = core.log.bytesBetween(progress.match, logIndex(progress.next - 1));
  return fromMemory + progress.storedBytesInFlight < windowBytes;
}

/** A majority can commit an entry, which can then leave memory, before this node has written it. */
const awaitsOwnDisk = (core: Core, progress: Progress): boolean =>
  progress.next <= core.log.baseIndex &&
  progress.next > core.durable &&
  !needsSnapshot(core, progress);

function sendEntries(core: Core, progress: Progress): void {
  if (!maySend(core, progress)) return;
  if (needsSnapshot(core, progress)) {
    requestSnapshot(core, progress);
    return;
  }
  const { lastIndex } = core.log;
  const window = progress.match + core.options.windowEntries;
  const to = progress.state === "replicate" ? Math.min(lastIndex, window) : lastIndex;
  if (progress.next <= core.log.baseIndex) {
    requestFetch(core, progress, to);
    return;
  }
  const entries = core.log.slice(progress.next, to, core.options.messageBytes);
  sendAppend(core, progress, entries);
  progress.sent(entries.length);
}

/**
 * Returns the index after which the follower can receive entries, from memory or from disk. A new
 * member cannot receive the entries before its own addition (`since`); see
 * docs/internals/adr/0004-new-members-start-from-a-snapshot.md.
 */
export const sendableAfter = (core: Core, { id, since }: Progress): LogIndex =>
  logIndex(Math.max(Math.min(core.log.baseIndex, core.stored.baseFor(id)), since));

/** The first comparison saves the look-up in the stored log for a follower that is up to date. */
const needsSnapshot = (core: Core, progress: Progress): boolean =>
  progress.next <= Math.max(core.log.baseIndex, progress.since) &&
  progress.next <= sendableAfter(core, progress);

function requestFetch(core: Core, progress: Progress, to: number): void {
  progress.isFetching = true;
  core.fetches.push({
    to: progress.id,
    term: core.term,
    from: progress.next,
    last: logIndex(Math.min(to, core.log.baseIndex, core.durable)),
    maxBytes: core.options.messageBytes,
  });
}

/** Sends the entries that the caller has read, unless the follower now needs something else. */
export function sendFetched(core: Core, request: Fetch, entries: readonly Entry[]): void {
  const progress = core.tracker.find(request.to);
  if (!core.isLeader || request.term !== core.term || progress === undefined) return;
  progress.isFetching = false;
  if (entries[0]?.index !== progress.next) return;
  // The term of the previous entry may have been dropped during the read.
  if (needsSnapshot(core, progress)) return;

  sendAppend(core, progress, entries);
  const bytes = entries.reduce((sum, { payload }) => sum + payload.length, 0);
  progress.sentStored(entries.length, bytes);
}

function sendAppend(core: Core, progress: Progress, entries: readonly Entry[]): void {
  const previousIndex = logIndex(progress.next - 1);
  const { committed } = core.log;
  core.outbox.push({
    type: "append",
    from: core.id,
    to: progress.id,
    term: core.term,
    previousIndex,
    previousTerm:
      core.log.termAt(previousIndex) ?? core.stored.termAt(previousIndex) ?? core.log.baseTerm,
    commit: committed,
    entries,
  });
  if (progress.state !== "replicate") return;
  const known = logIndex(Math.min(committed, previousIndex + entries.length));
  if (known > progress.sentCommit) progress.sentCommit = known;
}

/**
 * Returns the index of the oldest entry that any follower still needs, or the last index plus one
 * if no entry is needed. While a follower is receiving a snapshot, returns 1, which marks every
 * entry as needed. Followers that have not responded for `awayTicks` are ignored, and may need a
 * snapshot when they return.
 */
export function wantedFrom(core: Core): LogIndex {
  let oldest = logIndex(core.log.lastIndex + 1);
  if (!core.isLeader) return oldest;
  for (const { id, state, match, silentTicks } of core.tracker.list) {
    if (id === core.id) continue;
    if (state === "snapshot") return logIndex(1);
    const mayReturn = match > 0 && silentTicks < core.options.awayTicks;
    if (mayReturn && match < oldest) oldest = logIndex(match + 1);
  }
  return oldest;
}

function requestSnapshot(core: Core, progress: Progress): void {
  const atLeast = sendableAfter(core, progress);
  progress.becomeSnapshot(atLeast);
  core.snapshotRequests.push({ to: progress.id, term: core.term, atLeast });
}

function owesCommit(core: Core, progress: Progress): boolean {
  const { committed } = core.log;
  return (
    progress.state === "replicate" &&
    progress.sentCommit < committed &&
    committed < progress.next &&
    progress.reachable
  );
}

function sendCommit(core: Core, progress: Progress): void {
  if (!owesCommit(core, progress)) return;
  const { committed } = core.log;
  core.outbox.push({
    type: "commit",
    from: core.id,
    to: progress.id,
    term: core.term,
    commit: committed,
    commitTerm: core.log.termAt(committed) ?? core.log.baseTerm,
  });
  progress.sentCommit = committed;
}

/**
 * Sends an empty append to a follower that answers heartbeats but has not acknowledged the entries
 * in flight. The reply shows whether the follower lost the entries or is merely slow.
 *
 * Resending the entries without this check would flood a slow link. For example, a megabyte takes
 * 0.8 s at 10 Mbit/s, and each of the 13 heartbeat replies in that time would trigger another
 * megabyte.
 */
export function nudge(core: Core, progress: Progress): void {
  const stuck = progress.match === progress.matchAtHeartbeat && progress.inFlight > 0;
  progress.matchAtHeartbeat = progress.match;
  if (progress.state === "probe" && progress.paused) {
    // If the follower needs a snapshot, the pause comes from a failed snapshot transfer and no
    // reply will end it. Unpause, so that the next Ready requests a new snapshot.
    if (needsSnapshot(core, progress)) progress.paused = false;
    else sendAppend(core, progress, NO_ENTRIES);
  } else if (stuck && progress.state === "replicate") {
    sendAppend(core, progress, NO_ENTRIES);
  }
}

const NO_ENTRIES: readonly Entry[] = [];
