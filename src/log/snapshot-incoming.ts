/**
 * Receives snapshots. A snapshot is first written alongside the current data. It is installed once
 * storage has written everything in raft's log, and is then reported to raft. Only one stream runs
 * at a time. Offers that arrive during a stream are declined, and their senders retry.
 *
 * If the stream breaks, the partial snapshot is kept for a while. The next offer of the same
 * content, from any node, resumes the transfer. An offer of different content replaces the partial
 * snapshot.
 */
import type { Bytes } from "../base/ports.js";
import type { BulkSink } from "../peer/contract.js";
import type { Snapshot } from "../raft/message/index.js";
import type { SnapshotSink, Storage } from "../storage/contract.js";
import {
  decodeOffer,
  isSameContent,
  isSameSnapshot,
  type SnapshotOffer,
} from "./snapshot-offer.js";

/**
 * `wanted` means that this node lacks the snapshot's state, is allowed to vote, and is not the
 * leader. `held` means that this node already has the state, although the leader does not know
 * that.
 */
export type SnapshotVerdict = "wanted" | "held" | "unwanted";

export interface IncomingEvents {
  /** Decides whether this node needs the snapshot. */
  check(snapshot: Snapshot): SnapshotVerdict;
  /** Called when this node already has the snapshot's state, so that raft can inform the leader. */
  alreadyHeld(snapshot: Snapshot): void;
  /** Called when the received content did not match the offer and was dropped. */
  mismatched(snapshot: Snapshot): void;
  /**
   * Suspends raft until `thaw`. Calls `drained` when storage has exactly the log that raft wrote.
   */
  freeze(drained: () => void): void;
  /**
   * Resumes raft. `installed` is the snapshot that was installed and made durable, or null. Raft
   * must process that snapshot before any other input.
   */
  thaw(installed: Snapshot | null): void;
}

/** Accepts an offer, starting at the offset `resumeAt`. `decide(null, 0)` declines the offer. */
export type Decide = (sink: BulkSink | null, resumeAt: number) => void;

export class IncomingSnapshots {
  readonly #storage: Storage;
  readonly #bytes: Bytes;
  readonly #keptTicks: number;
  readonly #events: IncomingEvents;
  #current: Incoming | null = null;

  /** `keptTicks` is how long a partial snapshot is kept after its stream breaks. */
  constructor(storage: Storage, bytes: Bytes, keptTicks: number, events: IncomingEvents) {
    this.#storage = storage;
    this.#bytes = bytes;
    this.#keptTicks = keptTicks;
    this.#events = events;
  }

  offered(encoded: Uint8Array, decide: Decide): void {
    const offer = decodeOffer(encoded, this.#bytes);
    if (offer === null) decide(null, 0);
    else this.#offered(offer, decide);
  }

  get isIdle(): boolean {
    return this.#current === null;
  }

  /** Drops a partial snapshot that is not resumed, or that is no longer needed. */
  tick(ticks: number): void {
    const current = this.#current;
    if (current === null || current.isStreaming || current.isBusy) return;
    current.idleTicks += ticks;
    const isWanted = this.#events.check(current.offer.message) === "wanted";
    if (!isWanted || current.idleTicks >= this.#keptTicks) current.drop();
  }

  #offered(offer: SnapshotOffer, decide: Decide): void {
    const current = this.#current;
    if (current?.isStreaming) {
      decide(null, 0);
    } else if (current?.isBusy) {
      // Before deciding, wait for any write or installation from the previous stream to finish.
      current.whenIdle(() => this.#offered(offer, decide));
    } else {
      this.#decide(offer, decide);
    }
  }

  #decide(offer: SnapshotOffer, decide: Decide): void {
    const verdict = this.#events.check(offer.message);
    if (verdict === "held") this.#events.alreadyHeld(offer.message);
    if (verdict !== "wanted") {
      decide(null, 0);
      return;
    }
    const current = this.#current;
    if (current !== null && isSameSnapshot(current.offer, offer)) {
      decide(current.attach(offer), current.takenBytes);
      return;
    }
    current?.drop();
    decide(this.#begin(offer).attach(offer), 0);
  }

  #begin(offer: SnapshotOffer): Incoming {
    const sink = this.#storage.installSnapshot(offer.message.metadata, offer.content.sizeBytes);
    const begun = new Incoming(offer, sink, this.#events, () => {
      this.#current = null;
    });
    this.#current = begun;
    return begun;
  }
}

/**
 * One snapshot that is being received. If a stream breaks, another stream continues the transfer.
 */
class Incoming {
  offer: SnapshotOffer;
  /** Ticks since the last stream ended. */
  idleTicks = 0;
  readonly #sink: SnapshotSink;
  readonly #events: IncomingEvents;
  readonly #over: () => void;
  readonly #waiting: (() => void)[] = [];
  #stream: BulkSink | null = null;
  /** True while a write or the installation is in progress. */
  #isBusy = false;
  #isOver = false;
  /** True if more bytes arrived than were offered. The excess is not written. */
  #isTooLong = false;

  constructor(offer: SnapshotOffer, sink: SnapshotSink, events: IncomingEvents, over: () => void) {
    this.offer = offer;
    this.#sink = sink;
    this.#events = events;
    this.#over = over;
  }

  get isStreaming(): boolean {
    return this.#stream !== null;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  get takenBytes(): number {
    return this.#sink.taken.sizeBytes;
  }

  /** Runs the callback as soon as no write or installation is in progress. */
  whenIdle(callback: () => void): void {
    this.#waiting.push(callback);
  }

  /**
   * Returns the sink for a new stream of this snapshot's content. The stream may come from any
   * node.
   */
  attach(offer: SnapshotOffer): BulkSink {
    this.offer = offer;
    this.idleTicks = 0;
    const stream: BulkSink = {
      write: (slice, next) => {
        if (this.#stream === stream) this.#write(stream, slice, next);
      },
      finish: done => {
        if (this.#stream === stream) this.#finish(done);
      },
      abort: () => {
        if (this.#stream === stream) this.#stream = null;
      },
    };
    this.#stream = stream;
    return stream;
  }

  drop(): void {
    if (this.#isOver) return;
    this.#sink.abort();
    this.#end();
  }

  #write(stream: BulkSink, slice: Uint8Array, next: () => void): void {
    const { sizeBytes } = this.offer.content;
    this.#isTooLong ||= this.takenBytes + slice.length > sizeBytes;
    if (this.#isTooLong) {
      next();
      return;
    }
    this.#isBusy = true;
    this.#sink.write(slice, failure => {
      this.#isBusy = false;
      // Stop if the disk has failed or the snapshot was dropped.
      if (failure !== null || this.#isOver) return;
      if (this.#stream === stream) next();
      else this.#idle();
    });
  }

  #finish(done: (taken: boolean) => void): void {
    if (this.#isTooLong || !isSameContent(this.#sink.taken, this.offer.content)) {
      this.drop();
      this.#events.mismatched(this.offer.message);
      done(false);
      return;
    }
    this.#isBusy = true;
    this.#events.freeze(() => this.#install(done));
  }

  #install(done: (taken: boolean) => void): void {
    const { message } = this.offer;
    // Check again, because the log may have caught up or this node may have become the leader
    // during the transfer.
    const verdict = this.#events.check(message);
    if (verdict !== "wanted") {
      this.#sink.abort();
      this.#events.thaw(verdict === "held" ? message : null);
      this.#end();
      done(false);
      return;
    }
    this.#sink.finish(failure => {
      // After a disk failure raft stays stopped.
      if (failure === null) this.#events.thaw(message);
      this.#end();
      done(failure === null);
    });
  }

  #end(): void {
    this.#isOver = true;
    this.#isBusy = false;
    this.#stream = null;
    this.#over();
    this.#idle();
  }

  #idle(): void {
    for (const callback of this.#waiting.splice(0)) callback();
  }
}
