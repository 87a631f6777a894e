/**
 * The metrics of etcd that its alerts and dashboards use, with their names and types. What etcd
 * calls proposals are entries of the log.
 */
import type { CoordinatorStatus } from "../replica/coordinator/index.js";
import { type Counted, histogramLines } from "./histogram.js";

const FSYNC = "etcd_disk_wal_fsync_duration_seconds";

type Sample = readonly [name: string, type: "gauge" | "counter", help: string, value: number];

export class EtcdMetrics {
  /** The first and the last term in which a leader was seen here; null: there was none yet. */
  #terms: { readonly first: number; readonly last: number } | null = null;

  render(status: CoordinatorStatus, diskSyncs: Counted | undefined): string {
    const lines = this.#samples(status).flatMap(([name, type, help, value]) => [
      `# HELP ${name} ${help}`,
      `# TYPE ${name} ${type}`,
      `${name} ${value}`,
    ]);
    if (diskSyncs !== undefined)
      lines.push(
        `# HELP ${FSYNC} How long writes to the log took until they were on disk.`,
        `# TYPE ${FSYNC} histogram`,
        ...histogramLines(FSYNC, "", diskSyncs),
      );
    return `${lines.join("\n")}\n`;
  }

  #samples(status: CoordinatorStatus): readonly Sample[] {
    const { leader, nodeId, commitIndex, appliedIndex, counters } = status;
    const bytes = counters["state_state_bytes"] ?? 0;
    return [
      [
        "etcd_server_has_leader",
        "gauge",
        "1 if this node knows a leader.",
        leader === null ? 0 : 1,
      ],
      ["etcd_server_is_leader", "gauge", "1 if this node leads.", leader === nodeId ? 1 : 0],
      [
        "etcd_server_leader_changes_seen_total",
        "counter",
        "Terms of leaders since this node was first asked.",
        this.#leaderChanges(status),
      ],
      [
        "etcd_server_proposals_committed_total",
        "gauge",
        "The last log entry that is known here to be committed.",
        commitIndex,
      ],
      [
        "etcd_server_proposals_applied_total",
        "gauge",
        "The last log entry that is applied here.",
        appliedIndex,
      ],
      [
        "etcd_server_proposals_pending",
        "gauge",
        "Writes in flight.",
        counters["proposals_pending"] ?? 0,
      ],
      [
        "etcd_server_proposals_failed_total",
        "counter",
        "Writes whose outcome is unknown.",
        counters["proposals_unknown_total"] ?? 0,
      ],
      ["etcd_mvcc_db_total_size_in_bytes", "gauge", "Size of the state.", bytes],
      ["etcd_mvcc_db_total_size_in_use_in_bytes", "gauge", "Size of the state.", bytes],
      [
        "etcd_server_quota_backend_bytes",
        "gauge",
        "How large the state may become.",
        counters["state_max_state_bytes"] ?? 0,
      ],
    ];
  }

  /** A term has one leader at most, and with pre-votes it rarely has none. */
  #leaderChanges({ leader, term }: CoordinatorStatus): number {
    if (leader !== null) this.#terms = { first: this.#terms?.first ?? term, last: term };
    return this.#terms === null ? 0 : this.#terms.last - this.#terms.first + 1;
  }
}
