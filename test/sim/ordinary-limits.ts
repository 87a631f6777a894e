/**
 * The limits whose tiny values can keep work from finishing. Runs without faults have ordinary
 * values from the start, and all other runs get them for the liveness phase.
 */
import type { ReplicaLimits } from "../../src/replica/index.js";
import type { StateMachine } from "../../src/state/index.js";
import { type Drawn, PLAIN, PLAIN_API } from "./defaults.js";
import type { NodeLimits, Settings } from "./settings.js";

const plain = <Name extends keyof Drawn>(...names: Name[]) =>
  Object.fromEntries(names.map(name => [name, PLAIN[name]])) as Pick<Drawn, Name>;

const STATE = plain("maxStateBytes", "maxLeases", "maxRequestClients", "maxIdempotencyKeys");
const RAFT = plain(
  "windowEntries",
  "windowBytes",
  "messageBytes",
  "unappliedBytes",
  "tailBytes",
  "laggingTailBytes",
);
const PEER = plain("maxAsksPerPeer", "maxPeerBacklogBytes");
const REPLICA: Partial<Drawn & ReplicaLimits> = plain(
  "maxPendingProposals",
  "maxCommandsPerEntry",
  "maxLeasesPerBatch",
  "proposalTimeoutMs",
  "readTimeoutMs",
  "maxQueuedReadMs",
);

export const ORDINARY: Partial<Drawn> = { ...STATE, ...RAFT, ...PEER, ...REPLICA, ...PLAIN_API };

/** No command can set most of these limits. All machines must call this before the same entry. */
export function raiseStateLimits({ state, limits }: StateMachine): void {
  Object.assign(state, { limits: { ...limits, ...STATE } });
}

/** All nodes share this object. An open connection keeps its limit on unsent data. */
export function raiseApiLimits({ apiLimits }: Settings): void {
  Object.assign(apiLimits, PLAIN_API);
}

/** Modifies the objects, which a running node reads on each use. */
export function raiseNodeLimits({ logLimits, replicaLimits }: NodeLimits): void {
  Object.assign(logLimits.raft, RAFT);
  Object.assign(logLimits.peer, PEER);
  Object.assign(replicaLimits, REPLICA);
}
