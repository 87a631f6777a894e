/**
 * Coordinates all snapshots of a running log: local snapshots, snapshots sent to followers, and
 * snapshots received from a leader. It connects them to raft and the loop, and counts the bytes of
 * log since the newest snapshot. Called by running-log.ts.
 */
import { assert } from "../base/assert.js";
import type { LogIndex, NodeId } from "../base/ids.js";
import type { Raft, SnapshotRequest } from "../raft/index.js";
import type { Snapshot } from "../raft/message/index.js";
import { FAILURE_CODE, type StorageFailure } from "../storage/contract.js";
import type { ApplyQueue } from "./apply-queue.js";
import { DiskHealing } from "./disk-healing.js";
import type { LaggingFollowers } from "./lagging-followers.js";
import type { Links } from "./links.js";
import type { Loop } from "./loop.js";
import type { OpenedLog } from "./opening.js";
import type { EmbeddedLogOptions } from "./options.js";
import type { OwnLag } from "./own-lag.js";
import type { DiskTrouble, LogHost, SnapshotSink } from "./port/index.js";
import { type Decide, IncomingSnapshots, type SnapshotVerdict } from "./snapshot-incoming.js";
import { OutgoingSnapshots } from "./snapshot-outgoing.js";
import { type OwnSnapshotOutcome, OwnSnapshots } from "./snapshot-own.js";

const NO_SPACE =
  "no disk space for a snapshot, so the log keeps growing; free some space before the node " +
  "has to stop";

/**
 * A snapshot that lacked space is reported for this long after the last attempt. The host retries
 * sooner, unless the snapshot is no longer needed.
 */
const FAILURE_REPORTED_MS = 180_000;

export interface LogSnapshotsParts {
  readonly options: EmbeddedLogOptions;
  readonly opened: OpenedLog;
  readonly raft: Raft;
  readonly applyQueue: ApplyQueue;
  readonly links: Links;
  readonly loop: Loop;
  readonly lagging: LaggingFollowers;
  readonly ownLag: OwnLag;
  readonly host: LogHost;
  readonly mayVote: () => boolean;
  /** Returns the node's name for log messages. */
  readonly nameOf: (node: NodeId) => string;
  readonly failed: (failure: StorageFailure) => void;
}

export class LogSnapshots {
  readonly #parts: LogSnapshotsParts;
  readonly #own: OwnSnapshots;
  readonly #outgoing: OutgoingSnapshots;
  readonly #incoming: IncomingSnapshots;
  readonly #healing: DiskHealing;
  /** The size of the log that followed the newest snapshot on disk when this process started. */
  #recoveredBytes: number;
  /**
   * The total bytes that had been written to the log when the newest durable snapshot began.
   * `#writtenAtBegin` holds the corresponding total for the snapshot in progress.
   */
  #writtenAtSnapshot = 0;
  #writtenAtBegin = 0;
  /** The log that was written but not applied when those two snapshots began. */
  backlogAtSnapshot = 0;
  #backlogAtBegin = 0;
  #ticksToServe = 0;
  /** How much longer the last lack of space is reported. */
  #failingMs = 0;
  #halted = false;

  constructor(parts: LogSnapshotsParts) {
    this.#parts = parts;
    const { storage, recovered } = parts.opened;
    this.#recoveredBytes = recovered.logBytes;
    this.#own = new OwnSnapshots(storage, outcome => this.#ownEnded(outcome));
    this.#outgoing = this.#makeOutgoing();
    this.#incoming = this.#makeIncoming();
    const { clock, note, limits } = parts.options;
    this.#healing = new DiskHealing({
      storage,
      clock,
      note,
      everyMs: limits.verifyEveryMs,
      appliedIndex: () => parts.applyQueue.index,
      wantSnapshot: () => this.#want(),
    });
  }

  #want(): void {
    if (!this.#own.underWay) this.#parts.host.snapshotWanted();
  }

  #makeOutgoing(): OutgoingSnapshots {
    const { opened, options, links, lagging, nameOf, failed } = this.#parts;
    const { raft, snapshotPatienceTicks: patienceTicks } = options.limits;
    const timing = { retryTicks: raft.heartbeatTicks, patienceTicks };
    return new OutgoingSnapshots(opened.identity.nodeId, opened.storage, timing, {
      send: (offer, source, events) => links.sendSnapshot(offer, source, events),
      chosen: (to, index) => lagging.keep(to, index),
      accepted: (to, { index, content: { sizeBytes } }) =>
        options.note("info", `sending a snapshot to ${nameOf(to)}`, { index, sizeBytes }),
      isUp: to => links.isUp(to),
      sent: (to, ok) => this.#sent(to, ok),
      wanted: () => this.#want(),
      failed,
    });
  }

  #makeIncoming(): IncomingSnapshots {
    const { opened, options, loop, ownLag, nameOf } = this.#parts;
    const { storage } = opened;
    const { bytes, limits, note } = options;
    return new IncomingSnapshots(storage, bytes, limits.snapshotKeptTicks, {
      check: snapshot => this.#check(snapshot),
      alreadyHeld: snapshot => loop.step(snapshot),
      mismatched: ({ from, metadata: { index } }) => {
        const what = `the snapshot from ${nameOf(from)} does not match its announced size or checksum and was discarded`;
        note("warn", what, { index });
      },
      freeze: drained => loop.freeze(drained),
      thaw: installed => {
        if (installed !== null && installed.metadata.index === storage.snapshot?.index) {
          this.#countFrom(storage.writtenBytes, 0);
          ownLag.installed();
          const details = { index: installed.metadata.index, inRow: ownLag.snapshotsInRow };
          note("info", `installed a snapshot from ${nameOf(installed.from)}`, details);
        }
        loop.thaw(installed);
      },
    });
  }

  /** The size of the log since the newest durable snapshot. */
  get bytesSince(): number {
    const { writtenBytes } = this.#parts.opened.storage;
    return this.#recoveredBytes + writtenBytes - this.#writtenAtSnapshot;
  }

  get diskTrouble(): DiskTrouble {
    const { storage } = this.#parts.opened;
    const { trouble } = this.#healing;
    return this.#failingMs > 0 ? { ...trouble, snapshotNeedsBytes: storage.neededBytes } : trouble;
  }

  /** Begins a snapshot of this node's state. `index` must be the last applied index. */
  begin(index: LogIndex): SnapshotSink | null {
    const { applyQueue, opened } = this.#parts;
    if (applyQueue.restoring) return null;
    assert(index === applyQueue.index, "a snapshot is of the last index handed to the host");
    // The snapshot would be empty, or contain nothing new.
    if (index <= (opened.storage.snapshot?.index ?? 0) && !opened.storage.isSnapshotDamaged)
      return null;
    const sink = this.#own.begin(applyQueue.metadata);
    if (sink === null) return null;
    this.#writtenAtBegin = opened.storage.writtenBytes;
    this.#backlogAtBegin = applyQueue.backlogBytes;
    return sink;
  }

  /** Handles raft's request to send a snapshot to a follower. */
  requested(request: SnapshotRequest): void {
    this.#outgoing.request(request);
  }

  /** Handles a snapshot offer from a leader. */
  offered(offer: Uint8Array, decide: Decide): void {
    this.#incoming.offered(offer, decide);
  }

  get isIdle(): boolean {
    return this.#outgoing.isIdle && this.#incoming.isIdle;
  }

  ticked(ticks: number): void {
    this.#outgoing.tick(ticks);
    this.#incoming.tick(ticks);
    const elapsedMs = ticks * this.#parts.options.limits.tickMs;
    this.#healing.elapsed(elapsedMs);
    if (this.#failingMs > 0 && !this.#own.underWay) this.#failingMs -= elapsedMs;
    this.#ticksToServe -= ticks;
    if (this.#ticksToServe > 0) return;
    this.#ticksToServe = this.#parts.options.limits.raft.electionTicksMax;
    if (this.#outgoing.isWaiting && !this.#own.underWay) this.#outgoing.serve();
  }

  /** Call this after each pass of the loop. */
  passed(): void {
    if (this.#parts.raft.role !== "leader") this.#outgoing.abandon();
  }

  /** Cancels the local snapshot in progress. */
  abort(): void {
    this.#own.abort();
  }

  /** Called when the log stops. */
  halt(): void {
    this.#halted = true;
    this.#outgoing.abandon();
  }

  #check(snapshot: Snapshot): SnapshotVerdict {
    const { raft, opened, applyQueue, mayVote } = this.#parts;
    const { role, committed } = raft.status();
    if (this.#halted || !mayVote() || role === "leader") return "unwanted";
    if (snapshot.to !== opened.identity.nodeId || applyQueue.restoring) return "unwanted";
    // Raft would continue with its own log if that log contains the snapshot's last entry. Storing
    // the snapshot could then remove entries from the disk before they are applied.
    const { index, term } = snapshot.metadata;
    return index <= committed || raft.termAt(index) === term ? "held" : "wanted";
  }

  #ownEnded(outcome: OwnSnapshotOutcome): void {
    if (outcome === "aborted" || this.#halted) return;
    if (outcome !== "durable") {
      // Any code other than diskFull means that the snapshot was aborted to free space for the log.
      const reason = outcome.code === FAILURE_CODE.diskFull ? outcome.message : outcome.file;
      const { neededBytes } = this.#parts.opened.storage;
      this.#parts.options.note("warn", NO_SPACE, { reason, neededBytes });
      this.#failingMs = FAILURE_REPORTED_MS;
      return;
    }
    this.#countFrom(this.#writtenAtBegin, this.#backlogAtBegin);
    if (this.#outgoing.isWaiting) this.#outgoing.serve();
  }

  #countFrom(written: number, backlog: number): void {
    this.backlogAtSnapshot = backlog;
    this.#failingMs = 0;
    this.#recoveredBytes = 0;
    this.#writtenAtSnapshot = written;
  }

  #sent(to: NodeId, ok: boolean): void {
    if (this.#halted) return;
    const { raft, loop, options, nameOf } = this.#parts;
    if (ok) options.note("info", `sent a snapshot to ${nameOf(to)}`, {});
    raft.snapshotSent(to, ok);
    loop.wake();
  }
}
