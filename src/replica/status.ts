/** The replica's status: that of the log and of the state, and counters for /metrics. */
import type { ReplicaContext } from "./context.js";
import type { CoordinatorStatus } from "./coordinator/index.js";

export function statusOf(core: ReplicaContext): CoordinatorStatus {
  const { log, life } = core.parts;
  const status = log.status();
  const { revision, clusterTimeMs } = core.machine;
  const members = log.members();
  const leader = members.find(({ id }) => id === status.leader);
  return {
    ...status,
    ...(leader === undefined ? {} : { leaderUrls: leader.clientUrls }),
    memberUrls: members.flatMap(({ clientUrls }) => clientUrls),
    revision,
    clusterTimeMs,
    state: stateOf(core),
    isBlocked: core.parts.proposals.blockedMs > 0,
    counters: life.counters(),
  };
}

function stateOf(core: ReplicaContext): CoordinatorStatus["state"] {
  const { log, life } = core.parts;
  if (life.phase !== "running") return life.phase;
  return log.leadership().leader === null ? "no-quorum" : "ready";
}
