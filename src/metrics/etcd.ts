/**
 * The etcd metrics that existing alerts and dashboards use, with etcd's names and types. A proposal
 * in etcd corresponds to a log entry.
 */
import type { CoordinatorStatus } from "../replica/coordinator/index.js";
import { counter, type Family, gauge } from "./family.js";

export class EtcdMetrics {
  /** The first and last terms in which this node saw a leader, or null if it has seen none. */
  #terms: { readonly first: number; readonly last: number } | null = null;

  families(status: CoordinatorStatus): Family[] {
    const { leader, nodeId, commitIndex, appliedIndex, counters } = status;
    const bytes = counters["state_state_bytes"] ?? 0;
    return [
      gauge("etcd_server_has_leader", "1 if this node knows a leader.", leader === null ? 0 : 1),
      gauge("etcd_server_is_leader", "1 if this node leads.", leader === nodeId ? 1 : 0),
      counter(
        "etcd_server_leader_changes_seen_total",
        "Leader changes seen since this node was first scraped.",
        this.#leaderChanges(status),
      ),
      gauge(
        "etcd_server_proposals_committed_total",
        "The highest log index that this node knows to be committed.",
        commitIndex,
      ),
      gauge(
        "etcd_server_proposals_applied_total",
        "The index of the last log entry that this node has applied.",
        appliedIndex,
      ),
      gauge(
        "etcd_server_proposals_pending",
        "Writes in flight.",
        counters["proposals_pending"] ?? 0,
      ),
      counter(
        "etcd_server_proposals_failed_total",
        "Writes whose outcome is unknown.",
        counters["proposals_unknown_total"] ?? 0,
      ),
      gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the state.", bytes),
      gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Size of the state.", bytes),
      gauge(
        "etcd_server_quota_backend_bytes",
        "The maximum size of the state.",
        counters["state_max_state_bytes"] ?? 0,
      ),
    ];
  }

  /**
   * Approximates the number of leader changes by counting terms. A term has at most one leader, and
   * with pre-voting a term without a leader is rare.
   */
  #leaderChanges({ leader, term }: CoordinatorStatus): number {
    if (leader !== null) this.#terms = { first: this.#terms?.first ?? term, last: term };
    return this.#terms === null ? 0 : this.#terms.last - this.#terms.first + 1;
  }
}
