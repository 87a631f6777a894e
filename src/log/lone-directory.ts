/**
 * Detects a node that has only ever run as a single-node cluster, but is started with an
 * `--initial-cluster` that names other members. Several such nodes would each form their own
 * cluster and grant the same locks. This situation arises if the nodes were first started without
 * their cluster flags, or were restored individually.
 */
import { type Configuration, decodeConfiguration } from "../raft/message/index.js";
import type { Recovered } from "../storage/contract.js";
import { LOG_FAILURE } from "./failure.js";
import type { EmbeddedLogOptions } from "./options.js";
import type { LogFailure } from "./port/index.js";

/** True if the cluster has ever had other members, including a member that is still being added. */
const hadOthers = ({ members, removed }: Configuration): boolean =>
  members.length > 1 || removed.length > 0;

/**
 * Returns a failure if the data contradicts the flags, and null otherwise. A node that joined an
 * existing cluster is exempt. Its flags always name other members, even if it is now the only
 * member left.
 */
export function contradictedAlone(
  { directory, name, initialCluster, initialState, forceNewCluster }: EmbeddedLogOptions,
  { snapshot, configurations }: Recovered,
): LogFailure | null {
  const others = initialCluster.filter(member => member.name !== name);
  const isMeant = initialState === "existing" || (forceNewCluster ?? null) !== null;
  if (others.length === 0 || isMeant) return null;
  if (snapshot !== null && hadOthers(snapshot.configuration)) return null;
  if (configurations.some(({ payload }) => hadOthers(decodeConfiguration(payload)))) return null;
  const names = others.map(member => member.name).join(", ");
  const message =
    `${directory} contains a cluster whose only member is ${name}, but --initial-cluster names ${names} ` +
    `as well. To create a new cluster with all of them, start ${name} on an empty directory. To keep ` +
    `the data, list only ${name} in --initial-cluster, and then add the others (holdfast member add)`;
  return { code: LOG_FAILURE.configuration, message };
}
