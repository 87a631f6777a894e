/**
 * Finds the members that are older than the previous release. A node that has just started must
 * exit before it writes the base format, because their release could not open its data afterwards.
 */
import type { NodeId } from "../../../base/ids.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../../state/index.js";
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
  /** The latest reply of each member. An old member is asked again, because it may be upgraded. */
  readonly #replies = new Map<NodeId, { readonly name: string; readonly format: number }>();

  constructor(rpc: Pick<PeerRpc, "call">, nowMs: number) {
    this.#rpc = rpc;
    this.#untilMs = nowMs + RELEASE_WAIT_MS;
  }

  /** The name of a member that is too old, or null if no such member has replied. */
  get tooOld(): string | null {
    const old = [...this.#replies.values()].find(({ format }) => format < BASE_ENTRY_FORMAT);
    return old?.name ?? null;
  }

  /** Calls `replied` for each reply, even if the reply was lost. */
  ask(members: readonly Member[], replied: () => void): void {
    for (const member of members) {
      const { id } = member;
      if (this.#awaited.has(id) || this.#hasPassed(id)) continue;
      this.#awaited.add(id);
      this.#rpc.call(id, READS_FORMAT, "newest", format => {
        this.#awaited.delete(id);
        if (format !== null) this.#replies.set(id, { name: nameOf(member), format });
        replied();
      });
    }
  }

  /** Whether the member has reported a release before this one. */
  isEarlier(id: NodeId): boolean {
    return (this.#replies.get(id)?.format ?? ENTRY_FORMAT) < ENTRY_FORMAT;
  }

  /**
   * Whether this node may serve as the leader of `others`. It must have a majority without the old
   * members, because they exit at its first entry.
   */
  allowsLeading(others: readonly Member[], nowMs: number): boolean {
    if (this.#awaited.size > 0 && nowMs < this.#untilMs) return false;
    const voters = others.filter(({ role }) => role === "voter");
    return 2 * voters.filter(({ id }) => this.#hasPassed(id)).length >= voters.length;
  }

  #hasPassed(id: NodeId): boolean {
    return (this.#replies.get(id)?.format ?? 0) >= BASE_ENTRY_FORMAT;
  }
}
