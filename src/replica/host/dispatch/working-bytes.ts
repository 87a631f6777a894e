/**
 * Estimates the memory that a listing keeps between its steps. The steps of concurrent listings
 * alternate, so all their pages are in memory together, and the memory budget counts none of them.
 */
import { LIMITS, type OperationName } from "holdfast-protocol";
import type { StateMachine } from "../../../state/index.js";
import { keysIn } from "../../features/kv/operations.js";

const ROW_BYTES = 200;
/** No listing has a longer page by default. */
const DEFAULT_ROWS = 1_000;

interface Listing {
  readonly name?: string;
  readonly prefix?: string;
  readonly group?: string;
  readonly tenant?: string;
  readonly orderBy?: string;
  readonly limit?: number;
}

export const workingBytes = (
  machine: StateMachine,
  operation: OperationName,
  params: object,
): number => ROW_BYTES * rowsKept(machine, operation, params);

/** Callers often pass the highest limit for a few rows, so the state bounds the estimate too. */
function rowsKept(machine: StateMachine, operation: OperationName, params: Listing): number {
  const { name = "", prefix = "", limit = DEFAULT_ROWS } = params;
  const { lockQueues, workQueues } = machine.possiblyHalfApplied;
  switch (operation) {
    // Only a long page takes two steps. Its locks may have several holders each, so it can reach
    // the size limit of a page whatever its `limit` is. A request's key begins with the name.
    case "lock.list":
      if (limit <= DEFAULT_ROWS || params.orderBy === "wait") return 0;
      return Math.min(LIMITS.rangeRecords, lockQueues.requests, keysIn(machine, { prefix }));
    // The limit applies to the holders and to the waiters separately.
    case "lock.inspect":
      return Math.min(2 * limit, lockQueues.get(name)?.size ?? 0);
    // A ranking collects twice its limit before it drops any rows.
    case "queue.groups": {
      const queue = workQueues.get(name);
      if (queue === undefined || params.group !== undefined) return 0;
      return Math.min(2 * limit, queue.groups.size + queue.counts.dead);
    }
    case "queue.tenants":
      if (params.tenant !== undefined) return 0;
      return Math.min(2 * limit, workQueues.get(name)?.tenants?.byName.size ?? 0);
    default:
      return 0;
  }
}
