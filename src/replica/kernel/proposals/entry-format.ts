/**
 * Chooses the format in which the leader writes log entries. A node exits at an entry that it
 * cannot read, so the first entry of a format ends the rollback to the releases before that format.
 *
 * The leader therefore writes the base format, which the previous release reads. It opens the
 * newest format only in a new cluster or at an administrator's request, and only if all members
 * have just reported that they read it. Once an entry in that format is applied, the format is in
 * the state, and later leaders continue with it.
 * See docs/internals/adr/0011-versions-of-the-log-entry-format.md.
 */
import type { NodeId, Term } from "../../../base/ids.js";
import type { LogMember, ReplicatedLog } from "../../../log/port/index.js";
import { BASE_ENTRY_FORMAT, type StateMachine } from "../../../state/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";
import type { EntryBatcher } from "./entry-batcher.js";

export const READS_FORMAT: Method<"newest", number> = {
  code: RPC.entryFormat,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: () => "newest",
  writeReply: (to, format) => to.count(format),
  readReply: from => from.count("entry format"),
};

/** How long the members of a new cluster may need to agree on the entry format. */
export const FORMAT_AGREEMENT_MS = 3_000;
/** The interval at which the first leader of a new cluster asks, until all members have started. */
const ASK_EVERY_TICKS = 10;
/** A member could have restarted with an older release since a reply that is older than this. */
const MAX_REPLY_AGE_MS = 1_000;

/** The newest format of each member. A member that did not reply is missing. */
type Replies = ReadonlyMap<NodeId, number>;

export interface EntryFormatPorts {
  readonly log: Pick<ReplicatedLog, "members">;
  readonly rpc: PeerRpc;
  readonly self: () => NodeId;
  readonly nowMs: () => number;
  readonly machine: () => Pick<StateMachine, "entryFormat" | "awaitsJump" | "isEmpty">;
  readonly batcher: () => Pick<EntryBatcher, "appendTime" | "appendInFormat">;
  readonly note: (message: string) => void;
  readonly newest: number;
  /** See `ReplicaOptions`. */
  readonly areMembersAlike: boolean;
}

export class EntryFormat {
  /** The newest format that this node reads. */
  readonly newest: number;
  readonly #ports: EntryFormatPorts;
  /** The term in which this node is the serving leader, or null if it is not. */
  #term: Term | null = null;
  /** The format that this leader has opened in its term, and perhaps not applied yet, or 0. */
  #opened = 0;
  /**
   * True while this leader chooses the format of a new cluster. A later leader cannot know whether
   * the cluster has meanwhile run an older release, so the choice ends with the term.
   */
  #isChoosing = false;
  #ticks = 0;

  constructor(ports: EntryFormatPorts) {
    const { newest } = ports;
    this.newest = newest;
    this.#ports = ports;
    ports.rpc.serve(READS_FORMAT, (_, respond) => respond(newest));
  }

  /** The format of the next entry that this node writes as the leader. */
  get next(): number {
    return Math.max(this.applied, this.#opened, BASE_ENTRY_FORMAT);
  }

  /**
   * The format that the cluster uses, as far as this node has applied the log. It can stay below
   * the base format for as long as the leader runs the previous release.
   */
  get applied(): number {
    return this.isLogEmpty ? BASE_ENTRY_FORMAT : this.#ports.machine().entryFormat;
  }

  /** Whether the upgrade has yet to be finalized. A node that has no state yet does not know. */
  get isPending(): boolean {
    return !this.isLogEmpty && this.applied < this.newest;
  }

  /** Whether a tick has nothing to do. */
  get isIdle(): boolean {
    return !this.#isChoosing && this.#ports.machine().entryFormat >= this.next;
  }

  get isLogEmpty(): boolean {
    return this.#ports.machine().isEmpty;
  }

  /** Whether this node, as the first leader of a new cluster, still waits for members' replies. */
  get isChoosing(): boolean {
    return this.#isChoosing;
  }

  /** Called when this node becomes the serving leader, which has applied all earlier entries. */
  begin(term: Term): void {
    this.#term = term;
    this.#ticks = 0;
    this.#isChoosing = this.isLogEmpty;
    if (this.applied < this.next)
      this.#ports.note(`moving the log from format ${this.applied} to format ${this.next}`);
    if (!this.#isChoosing || !this.#ports.areMembersAlike) return;
    this.#isChoosing = false;
    this.#opened = this.newest;
  }

  end(): void {
    this.#term = null;
    this.#opened = 0;
    this.#isChoosing = false;
  }

  /** Asks the members of a new cluster without waiting for the first tick. */
  flush(): void {
    if (this.#isChoosing && this.#ticks === 0) this.tick();
  }

  tick(): void {
    const term = this.#term;
    if (term === null || this.isIdle) return;
    // The next entry records the format, and so advances an older log to the base format.
    if (!this.#isChoosing) this.#ports.batcher().appendTime(term);
    else if (this.#ticks++ % ASK_EVERY_TICKS === 0) this.#choose(term);
  }

  #choose(term: Term): void {
    this.#ask(replies => {
      if (this.#term !== term || !this.#isChoosing) return;
      // A member with an older release decides the matter, even if that member is upgraded before
      // the other members have started.
      const { newest } = this;
      if (Math.min(...replies.values()) <= BASE_ENTRY_FORMAT) this.#isChoosing = false;
      else if (this.#without(newest, replies).length === 0 && this.#append(newest))
        this.#isChoosing = false;
    });
  }

  /**
   * Appends an entry in `format` if all members confirm that they read it. Calls `done` once, with
   * the members that have not confirmed, or with null if this node cannot append the entry now.
   * Nothing is remembered after a failure, because a member may then be rolled back.
   */
  open(format: number, done: (missing: readonly LogMember[] | null) => void): void {
    const term = this.#term;
    if (term !== null && this.next >= format) {
      done([]);
      return;
    }
    this.#ask(replies => {
      const missing = this.#without(format, replies);
      if (term === null || this.#term !== term) done(null);
      else done(missing.length > 0 || this.#append(format) ? missing : null);
    });
  }

  /** Uses the current members, because a member may have been added while the others replied. */
  #without(format: number, replies: Replies): LogMember[] {
    return this.#ports.log.members().filter(({ id }) => (replies.get(id) ?? 0) < format);
  }

  #append(format: number): boolean {
    const { batcher, machine } = this.#ports;
    if (this.next >= format) return true;
    // The first entry after a restore needs a time that has been checked.
    if (this.#term === null || machine().awaitsJump) return false;
    if (!batcher().appendInFormat(this.#term, format)) return false;
    this.#opened = format;
    if (!this.#isChoosing) this.#ports.note(`finalizing the upgrade to log format ${format}`);
    return true;
  }

  #ask(done: (replies: Replies) => void): void {
    const { log, nowMs, rpc, self } = this.#ports;
    const replies = new Map([[self(), this.newest]]);
    const others = log.members().filter(({ id }) => id !== self());
    const lateMs = nowMs() + MAX_REPLY_AGE_MS;
    let awaited = others.length;
    if (awaited === 0) done(replies);
    for (const { id } of others)
      rpc.call(id, READS_FORMAT, "newest", format => {
        // A late confirmation counts as missing, so the round fails instead of using old replies.
        if (format !== null && (format <= BASE_ENTRY_FORMAT || nowMs() <= lateMs))
          replies.set(id, format);
        if (--awaited === 0) done(replies);
      });
  }
}
