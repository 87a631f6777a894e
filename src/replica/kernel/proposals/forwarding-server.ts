/**
 * The leader's side of forwarding-client.ts. Adds commands from other nodes to the leader's entries
 * without decoding the commands. Commands are accepted only if this node is the serving leader in
 * exactly the term that the request specifies, and only if the stream has no gap.
 *
 * Requests that arrive before this node serves are queued, even while the node is replaying its log
 * at startup. So is a large request while the leader's snapshot is far behind, together with all
 * later requests. Requests that arrive after the node has lost leadership are rejected.
 */

import { assert } from "../../../base/assert.js";
import { Reader, Writer } from "../../../base/codec.js";
import type { NodeId, Term } from "../../../base/ids.js";
import { SHARED_LIMITS } from "../../../base/limits.js";
import type { Bytes } from "../../../base/ports.js";
import { Ring } from "../../../base/ring.js";
import type { AppendRefusal, Leadership, ReplicatedLog } from "../../../log/port/index.js";
import type { SnapshotPace } from "../../host/snapshots/pace.js";
import type { FlushScheduler } from "../../host/turns/flush-scheduler.js";
import type { NodeTime } from "../clock/time.js";
import type { ReplicaLimits } from "../limits.js";
import { decodeOrNull, RPC } from "../rpc/wire.js";
import { type BatchSource, type EntryBatcher, MAX_COMMAND_BYTES } from "./entry-batcher.js";
import { readStreamHead, TAKEN, writeTaken } from "./streams.js";

/** A command begins with its origin, which has at most this size. */
const ORIGIN_BYTES = 14;

type Answer = (bytes: Uint8Array) => void;

/** The current stream of one origin process within one term. */
interface Session {
  stream: number;
  /** The next expected offset. The first `taken` commands of the stream are in the log. */
  next: number;
  taken: number;
  broken: boolean;
  /** How much of the previous stream is in the log. */
  takenBefore: number;
}

interface Held {
  readonly kind: number;
  /** A copy of the request's bytes that follow the request code. */
  readonly rest: Uint8Array;
  readonly answer: Answer;
  readonly sinceMs: number;
}

/** One request whose commands are in entries that have not been appended yet. */
class Batch implements BatchSource {
  readonly #session: Session;
  readonly #answer: Answer;
  readonly #writer: Writer;
  /** The number of commands without an outcome, plus one while the request is still being read. */
  #open = 1;
  #refused = false;

  constructor(session: Session, answer: Answer, writer: Writer) {
    this.#session = session;
    this.#answer = answer;
    this.#writer = writer;
  }

  took(): void {
    this.#open++;
  }

  appended(count: number, refusal: AppendRefusal | null): void {
    if (refusal === null) this.#session.taken += count;
    else this.refuse();
    this.#close(count);
  }

  refuse(): void {
    this.#refused = true;
    this.#session.broken = true;
  }

  /** Called when the whole request has been read. */
  complete(): void {
    this.#close(1);
  }

  #close(count: number): void {
    this.#open -= count;
    assert(this.#open >= 0, "each command of a batch is reported once");
    if (this.#open > 0) return;
    const taken = this.#refused ? TAKEN.broken : TAKEN.all;
    this.#answer(writeTaken(this.#writer, taken, this.#session.taken));
  }
}

const MAX_SESSIONS = 65_536;
const MAX_HELD = 65_536;

export interface ForwardingServerOptions {
  readonly batcher: EntryBatcher;
  readonly bytes: Bytes;
  readonly limits: ReplicaLimits;
  readonly scheduler: FlushScheduler;
  readonly self: () => NodeId;
  readonly log: Pick<ReplicatedLog, "leadership">;
  readonly life: { readonly phase: string };
  readonly pace: Pick<SnapshotPace, "delays">;
  readonly time: Pick<NodeTime, "nowMs">;
}

export class ForwardingServer {
  readonly #batcher: EntryBatcher;
  readonly #bytes: Bytes;
  readonly #limits: ReplicaLimits;
  readonly #scheduler: FlushScheduler;
  readonly #self: () => NodeId;
  readonly #log: ForwardingServerOptions["log"];
  readonly #life: ForwardingServerOptions["life"];
  readonly #pace: ForwardingServerOptions["pace"];
  readonly #time: ForwardingServerOptions["time"];
  readonly #writer: Writer;
  readonly #sessions = new Map<number, Session>();
  #sessionsTerm = 0;
  readonly #held = new Ring<Held>();

  constructor(options: ForwardingServerOptions) {
    this.#batcher = options.batcher;
    this.#bytes = options.bytes;
    this.#limits = options.limits;
    this.#scheduler = options.scheduler;
    this.#self = options.self;
    this.#log = options.log;
    this.#life = options.life;
    this.#pace = options.pace;
    this.#time = options.time;
    this.#writer = new Writer(options.bytes, 16);
  }

  /**
   * Handles a request of kind `propose` or `openStream`. The request code has already been read.
   */
  received(kind: number, from: Reader, answer: Answer): void {
    const now = this.#log.leadership();
    if (this.#held.length > 0 || this.#mustWait(now, from.remaining, 0)) {
      if (this.#held.length >= MAX_HELD) return;
      const rest = this.#bytes.allocate(from.remaining);
      rest.set(from.raw("request", from.remaining));
      this.#held.push({ kind, rest, answer, sinceMs: this.#time.nowMs() });
      return;
    }
    this.#handle(now, kind, from, answer);
  }

  /** Also called when the node has started. */
  leadershipChanged(now: Leadership): void {
    for (let first = this.#held.peek(); first !== undefined; first = this.#held.peek()) {
      const { kind, rest, answer, sinceMs } = first;
      if (this.#mustWait(now, rest.length, this.#time.nowMs() - sinceMs)) return;
      this.#held.shift();
      this.#handle(now, kind, new Reader(this.#bytes, rest), answer);
      this.#bytes.release?.(rest);
    }
  }

  /** Handles the queued requests that need not wait any longer. */
  flush(): void {
    if (this.#held.length > 0) this.leadershipChanged(this.#log.leadership());
  }

  tick(): void {
    if (this.#held.length > 0) this.#scheduler.schedule();
  }

  #mustWait(now: Leadership, bytes: number, waitedMs: number): boolean {
    return this.#mayServeSoon(now) || (now.serving && this.#pace.delays(bytes, waitedMs));
  }

  /** A starting node can win an election, but its log reports no leader until it has started. */
  #mayServeSoon(now: Leadership): boolean {
    return this.#life.phase === "starting" || (now.leader === this.#self() && !now.serving);
  }

  #handle(now: Leadership, kind: number, from: Reader, answer: Answer): void {
    const head = decodeOrNull(() => readStreamHead(from));
    if (head === null) return;
    if (!now.serving || head.term !== now.term) {
      answer(writeTaken(this.#writer, TAKEN.notLeader, 0));
      return;
    }
    const session = this.#session(now.term, head.boot);
    if (session === null) answer(writeTaken(this.#writer, TAKEN.notLeader, 0));
    else if (kind === RPC.openStream) this.#openStream(session, head.stream, answer);
    else this.#propose(now.term, session, head.stream, from, answer);
  }

  #session(term: Term, boot: number): Session | null {
    if (this.#sessionsTerm !== term) {
      this.#sessions.clear();
      this.#sessionsTerm = term;
    }
    let session = this.#sessions.get(boot);
    if (session === undefined) {
      // At the limit, reject new origins instead of evicting a session. Without the session, the
      // leader could not tell the origin how much of its stream is in the log.
      if (this.#sessions.size >= MAX_SESSIONS) return null;
      session = { stream: 1, next: 0, taken: 0, broken: false, takenBefore: 0 };
      this.#sessions.set(boot, session);
    }
    return session;
  }

  #openStream(session: Session, stream: number, answer: Answer): void {
    if (stream === session.stream + 1) {
      this.#batcher.appendNow(); // Append now, so that `taken` is final.
      session.takenBefore = session.taken;
      session.stream = stream;
      session.next = 0;
      session.taken = 0;
      session.broken = false;
    }
    const known = stream === session.stream;
    answer(writeTaken(this.#writer, known ? TAKEN.all : TAKEN.broken, session.takenBefore));
  }

  #propose(term: Term, session: Session, stream: number, from: Reader, answer: Answer): void {
    const offset = decodeOrNull(() => from.count("propose.offset"));
    const inOrder = stream === session.stream && offset === session.next && !session.broken;
    if (!inOrder) {
      if (stream === session.stream) session.broken = true;
      answer(writeTaken(this.#writer, TAKEN.broken, 0));
      return;
    }
    const batch = new Batch(session, answer, this.#writer);
    if (decodeOrNull(() => this.#take(term, session, batch, from)) === null) batch.refuse();
    batch.complete();
    this.#scheduler.schedule();
  }

  #take(term: Term, session: Session, batch: Batch, from: Reader): boolean {
    const items = from.items("propose.commands", this.#limits.maxPendingProposals);
    for (let i = 0; i < items; i++) {
      const sent = from.array("propose.command", SHARED_LIMITS.maxAskBytes);
      // A node of 0.12.0 forwards a command that fits into no entry, and resends it until it is in
      // the log. Every node rejects a command that is cut off, and its origin reports the error.
      const command = sent.length > MAX_COMMAND_BYTES ? sent.subarray(0, ORIGIN_BYTES) : sent;
      if (!this.#batcher.add(term, command, batch)) {
        batch.refuse();
        return true;
      }
      batch.took();
      session.next++;
    }
    from.end("propose");
    return true;
  }
}
