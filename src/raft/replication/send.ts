/**
 * The leader's messages to its followers. They are built once per event-loop iteration, when
 * the Ready is taken, so that everything that arrived in it is sent together.
 */
import { type LogIndex, logIndex } from "../../base/ids.js";
import type { Core } from "../core.js";
import type { Entry } from "../message/entry.js";
import type { Progress } from "../progress/progress.js";

/**
 * Sends each follower the entries that it lacks, as far as its window allows, but one message at a
 * time: the next one is sent with the next Ready, so that the caller can handle other input in
 * between.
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
  if (progress.state === "probe") return !progress.paused && progress.reachable;
  const { windowEntries, windowBytes } = core.options;
  return (
    progress.next <= core.log.lastIndex &&
    progress.inFlight < windowEntries &&
    core.log.bytesBetween(progress.match, logIndex(progress.next - 1)) < windowBytes
  );
}

function sendEntries(core: Core, progress: Progress): void {
  if (!maySend(core, progress)) return;
  if (needsSnapshot(core, progress)) {
    requestSnapshot(core, progress);
    return;
  }
  const { lastIndex } = core.log;
  const window = progress.match + core.options.windowEntries;
  const to = progress.state === "replicate" ? Math.min(lastIndex, window) : lastIndex;
  const entries = core.log.slice(progress.next, to, core.options.messageBytes);
  sendAppend(core, progress, entries);
  progress.sent(entries.length);
}

/**
 * The next entry that it needs is not in memory any more, or is older than its membership
 * (`since`): a member does not receive those. See
 * docs/internals/adr/0004-new-members-start-from-a-snapshot.md.
 */
const needsSnapshot = (core: Core, { next, since }: Progress): boolean =>
  next <= Math.max(core.log.baseIndex, since);

function sendAppend(core: Core, progress: Progress, entries: readonly Entry[]): void {
  const previousIndex = logIndex(progress.next - 1);
  const { committed } = core.log;
  core.outbox.push({
    type: "append",
    from: core.id,
    to: progress.id,
    term: core.term,
    previousIndex,
    previousTerm: core.log.termAt(previousIndex) ?? core.log.baseTerm,
    commit: committed,
    entries,
  });
  if (progress.state !== "replicate") return;
  const known = logIndex(Math.min(committed, previousIndex + entries.length));
  if (known > progress.sentCommit) progress.sentCommit = known;
}

/**
 * Leader: the oldest entry that a follower still needs, 1 for one that is receiving a snapshot; the
 * index after the last entry if there is none. Followers that have not responded for `awayTicks`
 * are ignored: they get a snapshot when they return.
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
  const atLeast = logIndex(Math.max(core.log.baseIndex, progress.since));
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
 * For a follower that replies to heartbeats but has acknowledged nothing since the last one,
 * although entries were sent: an empty append finds out whether it lost them or is merely slow.
 * Entries are not sent again before the reply. Example: a megabyte takes 0.8 s at 10 Mbit/s. In
 * that time 13 heartbeats are answered, and each would send another megabyte.
 */
export function nudge(core: Core, progress: Progress): void {
  const stuck = progress.match === progress.matchAtHeartbeat && progress.inFlight > 0;
  progress.matchAtHeartbeat = progress.match;
  if (progress.state === "probe" && progress.paused) {
    // After a snapshot that failed nothing is in flight: request another one.
    if (needsSnapshot(core, progress)) progress.paused = false;
    else sendAppend(core, progress, NO_ENTRIES);
  } else if (stuck && progress.state === "replicate") {
    sendAppend(core, progress, NO_ENTRIES);
  }
}

const NO_ENTRIES: readonly Entry[] = [];
