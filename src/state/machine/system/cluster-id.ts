/**
 * The ID by which clients tell one cluster's history from another's. A new state and a restored
 * state have no ID until the leader has generated one and written it with `system.identify`.
 *
 * A cluster that was created or last restored on an older format keeps the ID that its members
 * derive from their flags, even after finalizing, because clients would take a new ID for a new
 * cluster.
 */

import { invalid } from "../../core/kv/check.js";
import type { CommandOf } from "../../kernel/command/command.js";
import type { CommandResult } from "../../kernel/command/result.js";
import type { ReplicatedState } from "../replicated-state.js";

/** The values of `ReplicatedState.clusterId` that are not an ID. */
export const CLUSTER_ID = { derived: "derived", pending: "pending" } as const;

/** Only a pending ID is set, so an ID that clients may have seen never changes. */
export function applyIdentify(
  state: ReplicatedState,
  { clusterId }: CommandOf<"system.identify">,
): CommandResult {
  if (!/^(?!0+$)[0-9a-f]{16}$/.test(clusterId)) return invalid("clusterId");
  if (state.clusterId === CLUSTER_ID.pending) state.clusterId = clusterId;
  return { kind: "configured" };
}
