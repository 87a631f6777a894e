/**
 * Sends snapshots to lagging followers. When raft requests a snapshot, the newest durable snapshot
 * is streamed over a bulk connection, and the outcome is reported to raft. If that snapshot ends
 * before the entries that raft can send, the host is first asked for a new snapshot. Each receiver
 * has its own reader.
 *
 * A broken stream is resumed from the same file, at the offset that the receiver requests. A newer
 * snapshot does not restart a transfer in progress, because a slow transfer might then never
 * complete.
 */
import type { LogIndex, NodeId } from "../base/ids.js";
import type { Cancel } from "../base/ports.js";
import type { SnapshotRequest } from "../raft/index.js";
import type { Snapshot } from "../raft/message/index.js";
import type { Storage, StorageFailure } from "../storage/contract.js";
import type { SnapshotOffer } from "./snapshot-offer.js";
import { type FileSource, readSnapshot } from "./snapshot-reading.js";

/**
 * `refused` means that the receiver rejected the snapshot. `broken` means that the outcome is
 * unknown, and the snapshot may even have arrived.
 */
export type SendOutcome = "taken" | "refused" | "broken";

export interface SendEvents {
  /** Called when the receiver accepts the snapshot, with the offset at which streaming starts. */
  begun(offset: number): void;
  /** Called once, unless the stream was cancelled. */
  ended(outcome: SendOutcome): void;
}

export interface OutgoingEvents {
  /** Streams the snapshot from the offset that the receiver requests. */
  send(offer: SnapshotOffer, source: FileSource, events: SendEvents): Cancel;
  /** Called with the index of the snapshot that will be sent. */
  chosen(to: NodeId, index: LogIndex): void;
  /** Called when the follower has accepted the offer. It is not called again for a resumed stream. */
  accepted(to: NodeId, source: FileSource): void;
  /** True if there is a connection to the follower. */
  isUp(to: NodeId): boolean;
  /** Reports the outcome of raft's snapshot request. */
  sent(to: NodeId, ok: boolean): void;
  /** Asks for a newer snapshot. May be called repeatedly. */
  wanted(): void;
  failed(failure: StorageFailure): void;
}

export interface OutgoingTiming {
  /** The time between a broken stream and the next attempt. */
  readonly retryTicks: number;
  /** After this long without progress, a failure is reported to raft. */
  readonly patienceTicks: number;
}

export class OutgoingSnapshots {
  readonly #self: NodeId;
  readonly #storage: Storage;
  readonly #timing: OutgoingTiming;
  readonly #events: OutgoingEvents;
  /** The requests that are waiting for a newer snapshot, keyed by receiver. */
  readonly #waiting = new Map<NodeId, SnapshotRequest>();
  readonly #sending = new Map<NodeId, Transfer>();

  constructor(self: NodeId, storage: Storage, timing: OutgoingTiming, events: OutgoingEvents) {
    this.#self = self;
    this.#storage = storage;
    this.#timing = timing;
    this.#events = events;
  }

  /**
   * Handles a request from raft. The request replaces any earlier request for the same follower,
   * and one outcome is reported for both requests.
   */
  request(request: SnapshotRequest): void {
    const transfer = this.#sending.get(request.to);
    if (transfer?.serves(request)) return;
    transfer?.stop();
    this.#sending.delete(request.to);
    this.#waiting.set(request.to, request);
    this.serve();
  }

  /**
   * Serves the requests that the newest snapshot satisfies. If any requests remain, asks for a
   * newer snapshot.
   */
  serve(): void {
    for (const request of [...this.#waiting.values()]) {
      const newest = this.#storage.snapshot;
      if (newest === null || newest.index < request.atLeast) continue;
      if (this.#storage.isSnapshotDamaged) continue;
      this.#waiting.delete(request.to);
      this.#events.chosen(request.to, newest.index);
      this.#open(request);
    }
    if (this.#waiting.size > 0) this.#events.wanted();
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  get isIdle(): boolean {
    return this.#waiting.size + this.#sending.size === 0;
  }

  /** Resumes or abandons broken streams. Called on each tick. */
  tick(ticks: number): void {
    for (const transfer of [...this.#sending.values()]) {
      const { source } = transfer;
      if (source === null || transfer.cancel !== null) continue;
      transfer.retryTicks -= ticks;
      transfer.patienceTicks -= ticks;
      const { to } = transfer.request;
      if (transfer.patienceTicks <= 0) this.#end(to, false);
      else if (transfer.retryTicks <= 0 && this.#events.isUp(to)) this.#stream(transfer, source);
    }
  }

  /**
   * Fails all transfers after this node has lost leadership. The next leader sends its own
   * snapshots.
   */
  abandon(): void {
    for (const peer of [...this.#waiting.keys(), ...this.#sending.keys()]) this.#end(peer, false);
  }

  #end(to: NodeId, ok: boolean): void {
    const transfer = this.#sending.get(to);
    const waited = this.#waiting.delete(to);
    this.#sending.delete(to);
    transfer?.stop();
    if (waited || transfer !== undefined) this.#events.sent(to, ok);
  }

  #open(request: SnapshotRequest): void {
    const transfer = new Transfer(request, this.#timing.patienceTicks);
    this.#sending.set(request.to, transfer);
    readSnapshot(
      this.#storage,
      failure => this.#unreadable(transfer, failure),
      source => {
        if (transfer.isStopped) return source.close();
        transfer.source = source;
        this.#stream(transfer, source);
      },
    );
  }

  /** A damaged snapshot fails only the transfer. Raft's next request gets a new snapshot. */
  #unreadable(transfer: Transfer, failure: StorageFailure): void {
    if (!this.#storage.snapshotFailed(failure)) this.#events.failed(failure);
    else if (!transfer.isStopped) this.#end(transfer.request.to, false);
  }

  #stream(transfer: Transfer, source: FileSource): void {
    const { to, term } = transfer.request;
    const { metadata, content } = source;
    const message: Snapshot = { type: "snapshot", from: this.#self, to, term, metadata };
    transfer.cancel = this.#events.send({ message, content }, source, {
      begun: offset => this.#begun(transfer, source, offset),
      ended: outcome => this.#ended(transfer, outcome),
    });
  }

  #begun(transfer: Transfer, source: FileSource, offset: number): void {
    if (!transfer.isAccepted) this.#events.accepted(transfer.request.to, source);
    transfer.isAccepted = true;
    if (offset > transfer.begunAt) transfer.patienceTicks = this.#timing.patienceTicks;
    transfer.begunAt = offset;
  }

  #ended(transfer: Transfer, outcome: SendOutcome): void {
    const { to } = transfer.request;
    if (this.#sending.get(to) !== transfer) return;
    transfer.cancel = null;
    transfer.retryTicks = this.#timing.retryTicks;
    if (outcome !== "broken") this.#end(to, outcome === "taken");
  }
}

/**
 * One snapshot that is being sent to one follower. If a stream breaks, another stream continues the
 * transfer.
 */
class Transfer {
  request: SnapshotRequest;
  source: FileSource | null = null;
  /** Cancels the current stream. Null while there is no stream. */
  cancel: Cancel | null = null;
  retryTicks = 0;
  patienceTicks: number;
  /** The offset at which the last stream began. */
  begunAt = 0;
  isAccepted = false;
  isStopped = false;

  constructor(request: SnapshotRequest, patienceTicks: number) {
    this.request = request;
    this.patienceTicks = patienceTicks;
  }

  /**
   * Lets this transfer serve a later request too, if its snapshot is new enough for that request.
   */
  serves(request: SnapshotRequest): boolean {
    if (this.source === null || this.source.index < request.atLeast) return false;
    this.request = request;
    return true;
  }

  stop(): void {
    this.isStopped = true;
    this.cancel?.();
    this.source?.close();
  }
}
