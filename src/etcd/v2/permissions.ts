/**
 * Clients with rights on a few keys. A write also checks and creates parent directories. If the
 * client has no right to that, it does without: like in etcd, the right to write `/a/b/c` is enough
 * to write `/a/b/c`.
 */
import type { Compare, TxnOperation } from "holdfast-protocol";
import { RequestError } from "../../api/calls/failure.js";
import { factReads, parentKey } from "./facts.js";
import type { Plan } from "./plan.js";

/** What a write touches beside its path: all parents, the nearest one, or nothing. */
const REACHES = ["parents", "parent", "path"] as const;
export type Reach = (typeof REACHES)[number];

export const isDenied = (error: unknown): boolean =>
  error instanceof RequestError && error.code === "PERMISSION_DENIED";

/** The next smaller reach. Throws the error again if it is no missing right, or there is none. */
export function narrower(reach: Reach, error: unknown): Reach {
  const next = REACHES[REACHES.indexOf(reach) + 1];
  if (next === undefined || !isDenied(error)) throw error;
  return next;
}

interface Limited {
  readonly compare: readonly Compare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}

/** The plan as a transaction, without what is beyond the reach. */
export function limited(path: string, plan: Plan, reach: Reach): Limited {
  const { compare, above, before, steps } = plan;
  const reads = factReads(path);
  if (reach === "parents")
    return { compare: [...compare, ...above], success: [...before, ...steps], failure: reads };
  if (reach === "parent") {
    const nearest = above.filter(({ key }) => key === parentKey(path));
    const success = [...before.slice(-1), ...steps];
    return { compare: [...compare, ...nearest], success, failure: reads };
  }
  const own = compare.filter(({ key }) => key === path);
  return { compare: own, success: steps, failure: own.length === 0 ? [] : reads.slice(0, 1) };
}
