/**
 * Chooses the format in which the leader writes log entries. A node must exit if it encounters a
 * format that it cannot read, so the leader writes a new format only after every member has
 * reported support for that format.
 *
 * For example, n1 and n2 are upgraded while n3 still runs a release with the previous format. n3
 * reports that format, so the leader keeps using it and asks again until n3 is upgraded. Once an
 * entry in the new format is applied, the format is in the state, and later leaders need not ask.
 * See docs/internals/adr/0011-versions-of-the-log-entry-format.md.
 */
import type { NodeId, Term } from "../../../base/ids.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../../state/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";

export const READS_FORMAT: Method<"newest", number> = {
  code: RPC.entryFormat,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: () => "newest",
  writeReply: (to, format) => to.count(format),
  readReply: from => from.count("entry format"),
};

/**
 * The interval at which the leader asks the members, until all of them support the newest format.
 * The interval is shorter at the beginning of a term, because the last member of a new cluster may
 * start a moment later.
 */
const ASK_EVERY_TICKS = 100;
const ASK_SOON_TICKS = 10;

export interface EntryFormatPorts {
  readonly log: Pick<ReplicatedLog, "members">;
  readonly rpc: PeerRpc;
  readonly self: () => NodeId;
  /** The format of the newest entry applied here. */
  readonly applied: () => number;
  /** Appends an entry, which records the format in the log. */
  readonly appendTime: (term: Term) => void;
}

export class EntryFormat {
  readonly #ports: EntryFormatPorts;
  /** The term in which all members have reported that they read the newest format. */
  #agreedIn: Term | null = null;
  #askedIn: Term | null = null;
  #ticks = 0;

  constructor(ports: EntryFormatPorts) {
    this.#ports = ports;
    ports.rpc.serve(READS_FORMAT, (_, respond) => respond(ENTRY_FORMAT));
  }

  /** The format of the next entry in this term. */
  of(term: Term): number {
    if (this.#agreedIn === term) return ENTRY_FORMAT;
    return Math.max(this.#ports.applied(), BASE_ENTRY_FORMAT);
  }

  /** True once the log uses the newest format that this node knows. */
  get isNewest(): boolean {
    return this.#ports.applied() >= ENTRY_FORMAT;
  }

  /** `term` is the term in which this node is the serving leader, or null if it is not. */
  tick(term: Term | null): void {
    if (term === null || this.isNewest) return;
    if (this.#agreedIn === term) {
      this.#ports.appendTime(term);
      return;
    }
    if (this.#askedIn !== term) this.#ticks = 0;
    this.#askedIn = term;
    const every = this.#ticks < ASK_EVERY_TICKS ? ASK_SOON_TICKS : ASK_EVERY_TICKS;
    if (this.#ticks++ % every === 0) this.#request(term);
  }

  /**
   * Asks all members at once. Replies from earlier rounds are ignored, because a member may have
   * restarted with a different version since then.
   */
  #request(term: Term): void {
    const { log, rpc, self } = this.#ports;
    const others = log.members().filter(({ id }) => id !== self());
    let missing = others.length;
    if (missing === 0) this.#agreedIn = term;
    for (const { id } of others) {
      rpc.call(id, READS_FORMAT, "newest", format => {
        if (format === null || format < ENTRY_FORMAT) return;
        missing--;
        if (missing === 0 && this.#askedIn === term) this.#agreedIn = term;
      });
    }
  }
}
