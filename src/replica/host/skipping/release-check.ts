/**
 * Finds the members that are older than the previous release. A node that has just started must
 * exit before it writes the base format, because their release could not open its data afterwards.
 */
import type { NodeId } from "../../../base/ids.js";
import { BASE_ENTRY_FORMAT } from "../../../state/index.js";
import { READS_FORMAT } from "../../kernel/proposals/entry-format.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { type Member, nameOf } from "./survey.js";

/** How long a new leader waits for the replies beyond a majority, such as a frozen member's. */
export const RELEASE_WAIT_MS = 500;

/** One check belongs to one leadership, because a member may have restarted since the last. */
export class ReleaseCheck {
  readonly #rpc: Pick<PeerRpc, "call">;
  readonly #untilMs: number;
  /** The members whose reply is outstanding. */
  readonly #awaited = new Set<NodeId>();
  /** The members that are new enough. */
  readonly #passed = new Set<NodeId>();
  /** The members that were too old. They are asked again, because they may be upgraded. */
  readonly #reported = new Set<NodeId>();

  constructor(rpc: Pick<PeerRpc, "call">, nowMs: number) {
    this.#rpc = rpc;
    this.#untilMs = nowMs + RELEASE_WAIT_MS;
  }

  /** Calls `replied` for each reply, with the member's name when it first proves to be too old. */
  ask(members: readonly Member[], replied: (tooOld: string | null) => void): void {
    for (const member of members) {
      const { id } = member;
      if (this.#awaited.has(id) || this.#passed.has(id)) continue;
      this.#awaited.add(id);
      this.#rpc.call(id, READS_FORMAT, "newest", format => {
        this.#awaited.delete(id);
        if (format !== null && format >= BASE_ENTRY_FORMAT) this.#passed.add(id);
        const isNews = format !== null && format < BASE_ENTRY_FORMAT && !this.#reported.has(id);
        if (isNews) this.#reported.add(id);
        replied(isNews ? nameOf(member) : null);
      });
    }
  }

  /**
   * Whether this node may serve as the leader of `others`. It must have a majority without the old
   * members, because they exit at its first entry.
   */
  allowsLeading(others: readonly Member[], nowMs: number): boolean {
    if (this.#awaited.size > 0 && nowMs < this.#untilMs) return false;
    const voters = others.filter(({ role }) => role === "voter");
    return 2 * voters.filter(({ id }) => this.#passed.has(id)).length >= voters.length;
  }
}
