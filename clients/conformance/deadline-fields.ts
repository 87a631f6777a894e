/** Completes the deadlines in an `answer` step with the values that only the client knows. */
import type { Fields } from "./healthy-answer.js";
import type { Pending, ScriptedCluster } from "./scripted-node.js";

/** Returns the fields that the step's `deadline` or `deadlines` adds to a healthy response. */
export function deadlineFields(step: Fields, request: Pending, cluster: ScriptedCluster): Fields {
  const { deadline, deadlines } = step as Readonly<Record<string, Fields | undefined>>;
  if (deadlines !== undefined) {
    const leases = request.params.leases as readonly string[];
    return { leases: leases.map(lease => ({ lease, remainingMs: 1, deadlines })) };
  }
  if (deadline === undefined) return {};
  if (deadline.afterStampMs === undefined) return { deadline };
  const stamped = cluster.requests.findLast(({ params }) => params.stamp !== undefined);
  return { deadline: { ...deadline, stamp: stamped?.params.stamp } };
}
