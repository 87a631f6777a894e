/**
 * Checks the cluster ID that each node shows, after every pass of its log. All nodes of a cluster
 * show one ID or none, through restarts, joins, rollbacks and finalizing. On the format that has
 * random IDs, a recovered cluster never shows the ID of a lost cluster.
 */
import { NO_CLUSTER_ID } from "holdfast-protocol";
import type { Replica } from "../../src/replica/index.js";
import { SINCE } from "../../src/state/index.js";

export class ClusterIds {
  readonly #fail: (what: string) => void;
  readonly #lost: readonly string[];
  #id = NO_CLUSTER_ID;

  /** `before` belongs to the cluster that this cluster replaces. */
  constructor(fail: (what: string) => void, before?: ClusterIds) {
    this.#fail = fail;
    this.#lost = before === undefined ? [] : [...before.#lost, before.#id];
  }

  check(node: string, replica: Replica | null): void {
    if (replica === null) return;
    const { clusterId, machine } = replica.internals;
    const id = clusterId.get();
    if (id === NO_CLUSTER_ID || id === this.#id) return;
    if (this.#id !== NO_CLUSTER_ID)
      this.#fail(`${node} shows the cluster ID ${id}, but the cluster has shown ${this.#id}`);
    if (machine.entryFormat >= SINCE.randomClusterIds && this.#lost.includes(id))
      this.#fail(`${node} shows the cluster ID ${id} of a lost cluster`);
    this.#id = id;
  }
}
