/**
 * Supports clients whose permissions cover only a few keys. A write normally also checks and
 * creates parent directories. If the client lacks permission for the parents, the write is retried
 * without those steps. This matches etcd, where permission for `/a/b/c` is enough to write that
 * key.
 */
import type { Compare, TxnOperation } from "holdfast-protocol";
import { RequestError } from "../../api/calls/failure.js";
import { factReads, parentKey } from "./facts.js";
import type { Plan } from "./plan.js";

/**
 * The possible scopes ("reaches") of a write, from widest to narrowest. A write may access all of
 * its ancestors, only its nearest parent, or only its own path.
 */
const REACHES = ["parents", "parent", "path"] as const;
export type Reach = (typeof REACHES)[number];

export const isDenied = (error: unknown): boolean =>
  error instanceof RequestError && error.code === "PERMISSION_DENIED";

/** Returns the next narrower scope if `error` is a permission error. Otherwise rethrows `error`. */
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

/** Converts the plan to a transaction that omits the keys outside `reach`. */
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
