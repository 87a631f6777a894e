/**
 * Forwards commands to the leader in numbered streams of requests. A request may be lost, so each
 * request carries its position in the stream, and the leader accepts a request only if no earlier
 * request is missing.
 *
 * After a fault, a stream is never used again. This node opens the next stream, and the leader's
 * response says how much of the old stream is in the leader's log. As long as the leader stays the
 * same, a broken connection therefore causes neither reordering nor unknown outcomes. If the leader
 * is deposed, the terms in the log determine the outcomes (see proposals.ts).
 *
 * No rejection is treated as final while the leader stays the same. A follower that waited for a
 * new term could otherwise stay blocked under a healthy leader.
 */
import { Reader, Writer } from "../../../base/codec.js";
import type { NodeId } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type { Leadership, ReplicatedLog } from "../../../log/port/index.js";
import type { ReplicaLimits } from "../limits.js";
import { decodeOrNull, RPC, writeRpc } from "../rpc/wire.js";
import type { Proposal } from "./proposal.js";
import { TAKEN, writeStreamHead } from "./streams.js";

/** The callbacks through which this node's proposals learn the outcome of forwarding. */
export interface ForwardingOutcome {
  /** The commands in the stream from `offset` on are not in the leader's log and never will be. */
  notTaken(stream: number, offset: number): void;
  /**
   * The receiving node is not the serving leader of the requested term, and did not accept these
   * proposals.
   */
  refused(proposals: readonly Proposal[]): void;
  /** Called when commands can be submitted again. */
  ready(): void;
}

type Channel =
  | "open"
  /** A request was lost or rejected, so the next stream must be opened first. */
  | "broken"
  | "opening";

interface ForwardingOptions {
  readonly log: ReplicatedLog;
  readonly boot: number;
  readonly bytes: Bytes;
  readonly limits: ReplicaLimits;
}

export class ForwardingClient {
  readonly #log: ReplicatedLog;
  readonly #boot: number;
  readonly #bytes: Bytes;
  readonly #limits: ReplicaLimits;
  readonly #outcome: ForwardingOutcome;
  readonly #writer: Writer;
  #term = 0;
  #leader: NodeId | null = null;
  #channel: Channel = "broken";
  #stream = 0;
  #offset = 0;
  #retryAtMs = 0;
  /** The last request with commands was rejected or lost. */
  #isRejected = false;
  #blockedSinceMs: number | null = null;
  /** How long the known leader has not been accepting this node's commands, as of the last tick. */
  blockedMs = 0;
  asks = 0;

  constructor({ log, boot, bytes, limits }: ForwardingOptions, outcome: ForwardingOutcome) {
    this.#log = log;
    this.#boot = boot;
    this.#bytes = bytes;
    this.#limits = limits;
    this.#outcome = outcome;
    this.#writer = new Writer(bytes, 4096);
  }

  /**
   * Switches to a new leader. The first stream to a leader does not have to be opened explicitly.
   */
  follow(now: Leadership): void {
    if (now.term === this.#term && now.leader === this.#leader) return;
    // If this node lost track of the leader and finds it again within one term, the current stream
    // continues.
    const returned = now.term === this.#term && now.leader !== null && this.#leader === null;
    if (now.term !== this.#term) {
      this.#stream = 1;
      this.#offset = 0;
      this.#channel = "open";
      this.#isRejected = false;
    }
    this.#term = now.term;
    this.#leader = now.leader;
    if (returned) this.#outcome.ready();
  }

  /** True if `tick` has no channel to reopen and no blockage to measure. */
  get isIdle(): boolean {
    return this.#leader === null || (this.#channel === "open" && !this.#isRejected);
  }

  get ready(): boolean {
    return this.#leader !== null && this.#channel === "open";
  }

  /**
   * Sends proposals in order, in as few requests as the size limit allows. Call this method only
   * when `ready` is true.
   */
  send(proposals: readonly Proposal[]): void {
    let from = 0;
    while (from < proposals.length) {
      let to = from;
      let length = 0;
      for (; to < proposals.length; to++) {
        length += (proposals[to]?.bytes.length ?? 0) + 8;
        if (to > from && length > this.#limits.maxAskBytes - 64) break;
      }
      this.#request(proposals.slice(from, to));
      from = to;
    }
  }

  /** Opens the next stream if the current one is broken and it is time to retry. */
  tick(nowMs: number, hasPending: boolean): void {
    // Clear the rejection if no command is pending. A load balancer sends no requests to a blocked
    // node, so there may never be a new command whose success would clear the rejection.
    if (!hasPending) this.#isRejected = false;
    const isBlocked = this.#leader !== null && (this.#channel !== "open" || this.#isRejected);
    this.#blockedSinceMs = isBlocked ? (this.#blockedSinceMs ?? nowMs) : null;
    this.blockedMs = nowMs - (this.#blockedSinceMs ?? nowMs);
    if (this.#channel === "broken" && this.#leader !== null && nowMs >= this.#retryAtMs) {
      this.#retryAtMs = nowMs + this.#limits.askRetryMs;
      this.#openNext();
    }
  }

  #request(proposals: readonly Proposal[]): void {
    const leader = this.#leader;
    if (leader === null) return;
    const w = this.#writer;
    w.reset();
    writeRpc(w, RPC.propose);
    writeStreamHead(w, this.#term, this.#boot, this.#stream);
    w.count(this.#offset);
    w.count(proposals.length);
    for (const proposal of proposals) {
      proposal.stream = this.#stream;
      proposal.offset = this.#offset++;
      w.array(proposal.bytes);
    }
    const term = this.#term;
    const stream = this.#stream;
    this.asks++;
    this.#log.request(leader, w.finish(), answer => this.#taken(term, stream, proposals, answer));
  }

  #taken(
    term: number,
    stream: number,
    proposals: readonly Proposal[],
    answer: Uint8Array | null,
  ): void {
    // Ignore a reply for an old stream or term. The outcome of these proposals is determined
    // without this reply, and they may already have been sent again.
    if (term !== this.#term || stream !== this.#stream) return;
    const taken = answer === null ? TAKEN.broken : this.#read(answer).taken;
    this.#isRejected = taken !== TAKEN.all;
    if (taken === TAKEN.all) return;
    if (taken === TAKEN.notLeader) this.#outcome.refused(proposals);
    if (this.#channel !== "open") return;
    this.#channel = "broken";
    this.#retryAtMs = 0;
  }

  #openNext(): void {
    const leader = this.#leader;
    if (leader === null) return;
    this.#channel = "opening";
    const w = this.#writer;
    w.reset();
    writeRpc(w, RPC.openStream);
    writeStreamHead(w, this.#term, this.#boot, this.#stream + 1);
    const term = this.#term;
    this.#log.request(leader, w.finish(), answer => this.#opened(term, answer));
  }

  #opened(term: number, answer: Uint8Array | null): void {
    if (term !== this.#term || this.#channel !== "opening") return;
    if (answer === null) {
      this.#channel = "broken";
      return;
    }
    const { taken, offset } = this.#read(answer);
    if (taken !== TAKEN.all) {
      this.#channel = "broken";
      return;
    }
    const old = this.#stream++;
    this.#offset = 0;
    this.#channel = "open";
    this.#outcome.notTaken(old, offset);
    this.#outcome.ready();
  }

  #read(answer: Uint8Array): { taken: number; offset: number } {
    const reader = new Reader(this.#bytes, answer);
    const read = decodeOrNull(() => ({
      taken: reader.u8("taken"),
      offset: reader.count("taken.offset"),
    }));
    return read ?? { taken: TAKEN.broken, offset: 0 };
  }
}
