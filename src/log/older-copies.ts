/**
 * Detects a member that was started on an older copy of its data directory, such as a backup or a
 * reverted virtual machine. Such a member has forgotten votes and acknowledgements, and could help
 * to elect a leader that lacks committed entries.
 *
 *     n3 reports 900 log batches and is stopped.
 *     Its directory is replaced by last night's copy, which contains 400 batches.
 *     n3 starts and reports 400, so n1 and n2, which kept running, reject it.
 *
 * The counts are kept only in memory, so a peer that has restarted in the meantime does not notice.
 * Called by links.ts.
 */
import type { NodeId } from "../base/ids.js";
import type { LogPosition } from "../peer/index.js";

/**
 * How many of a member's former processes are remembered. Pings from a process that has exited may
 * still arrive over another connection.
 */
const FORMER_PROCESSES = 8;

interface Known {
  /** The member's processes, newest first. */
  readonly processes: readonly number[];
  readonly batches: number;
}

export class OlderCopies {
  readonly #known = new Map<NodeId, Known>();

  /** Returns true if an earlier process of the member reported a longer log. */
  isOne(member: NodeId, { process, batches }: LogPosition): boolean {
    const { processes, batches: most } = this.#known.get(member) ?? { processes: [], batches: 0 };
    const isNew = !processes.includes(process);
    if (isNew && batches < most) return true;
    this.#known.set(member, {
      processes: isNew ? [process, ...processes].slice(0, FORMER_PROCESSES) : processes,
      batches: Math.max(most, batches),
    });
    return false;
  }
}
