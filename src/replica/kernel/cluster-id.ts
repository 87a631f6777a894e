/**
 * The cluster ID that this node shows to clients. Clients take any change of the ID for another
 * cluster, so the node shows no ID until it knows the final one. Peers use the log's ID instead,
 * which is derived from the flags.
 */
import { NO_CLUSTER_ID } from "holdfast-protocol";
import type { ReplicatedLog } from "../../log/port/index.js";
import { CLUSTER_ID, type StateMachine } from "../../state/index.js";

export class ClusterId {
  readonly #log: Pick<ReplicatedLog, "status" | "members">;
  readonly #machine: () => StateMachine;
  /** The state of an earlier index may still contain the ID of a lost cluster. */
  #fromIndex = Number.POSITIVE_INFINITY;
  #known = NO_CLUSTER_ID;

  constructor(log: Pick<ReplicatedLog, "status" | "members">, machine: () => StateMachine) {
    this.#log = log;
    this.#machine = machine;
  }

  /**
   * Called when the node has replayed the entries that it knows to be committed. After a takeover,
   * the entry that replaces the ID is not among them. That entry is at the end of a sole voter's
   * log, and a sole voter needs no other member to commit it.
   */
  started(): void {
    const { nodeId, lastIndex } = this.#log.status();
    const isSoleVoter = this.#log
      .members()
      .every(({ id, role }) => id === nodeId || role === "learner");
    this.#fromIndex = isSoleVoter ? lastIndex : 0;
  }

  /** Returns the ID, or `NO_CLUSTER_ID` while it is not known. */
  get(): string {
    if (this.#known !== NO_CLUSTER_ID) return this.#known;
    const machine = this.#machine();
    if (machine.finishedIndex < this.#fromIndex || machine.awaitsClusterId) return NO_CLUSTER_ID;
    const { clusterId } = machine.possiblyHalfApplied;
    this.#known = clusterId === CLUSTER_ID.derived ? this.#log.status().clusterId : clusterId;
    return this.#known;
  }
}
