/** Collects all metrics of a node and renders them in the Prometheus text format. */

import { getHeapStatistics } from "node:v8";
import { type Metric, Registry } from "prom-client";
import type { ApiContext } from "../api/context.js";
import type { CoordinatorStatus } from "../replica/coordinator/index.js";
import { budgetMetrics } from "./budgets.js";
import { EtcdMetrics } from "./etcd.js";
import { counter, type Family, gauge, histogram, type Sample } from "./family.js";
import type { Counted } from "./histogram.js";
import { jobMetrics } from "./jobs.js";
import type { Latencies } from "./latency.js";
import { lockMetrics } from "./locks.js";
import { nodeMetrics } from "./node.js";
import { partitionMetric } from "./partitions.js";
import { collectProcessMetrics } from "./process.js";
import { attemptMetric, queueMetrics } from "./queues.js";
import { standbyMetrics } from "./standbys.js";

/** Returns the expiry times and lifetimes of the `client` and `peer` certificates, in milliseconds. */
export type CertificateExpiries = () => Record<
  "ends" | "lifetimes",
  Readonly<Record<string, number>>
>;

export interface MetricsSources {
  readonly latencies: Latencies;
  /** Returns the number of open connections by kind. */
  readonly connections: () => Readonly<Record<string, number>>;
  /** The maximum number of open client sockets. */
  readonly maxConnections: number;
  readonly handshakes: { readonly size: number; readonly skipped: number };
  readonly certificateExpiries?: CertificateExpiries | undefined;
  /** Returns the free space on the data directory's disk, or null if it is unknown. */
  readonly freeDiskBytes?: (() => number | null) | undefined;
  /** Measures V8's old generation. */
  readonly oldGeneration?: (() => { usedBytes: number; limitBytes: number }) | undefined;
  /** The time that log writes took to become durable. */
  readonly diskSyncs?: Counted | undefined;
  /** Null if socket threads are disabled. */
  readonly threads: { readonly count: number; readonly busySeconds: number } | null;
}

export class Metrics {
  readonly #context: ApiContext;
  readonly #sources: MetricsSources;
  readonly #etcd = new EtcdMetrics();
  /** The global registry is not used, because one process may run several nodes. */
  readonly #process = new Registry();

  constructor(context: ApiContext, sources: MetricsSources) {
    this.#context = context;
    this.#sources = sources;
    collectProcessMetrics(this.#process);
  }

  /**
   * Clears the registry to free its metrics. prom-client never stops observing the process, so the
   * registry itself stays in memory.
   */
  close(): void {
    this.#process.clear();
  }

  get contentType(): string {
    return this.#process.contentType;
  }

  async render(): Promise<string> {
    const registry = Registry.merge([this.#process]);
    const families = await new Promise<Family[]>((resolve, reject) =>
      this.#context.coordinator.whenReadable(() => {
        try {
          resolve(this.#families());
        } catch (error) {
          reject(error);
        }
      }),
    );
    // The cast is safe, because a registry uses only a metric's name and its `get` method.
    for (const family of families)
      registry.registerMetric({ name: family.name, get: () => family } as unknown as Metric);
    return registry.metrics();
  }

  #families(): Family[] {
    const { coordinator, jsonCodec } = this.#context;
    const status = coordinator.status();
    return [
      ...listenerMetrics(this.#sources),
      ...memoryMetrics(this.#context.memory.usage()),
      gauge(
        "holdfast_oldest_queued_call_seconds",
        "How long the oldest call has waited in the queue for expensive reads or writes.",
        byKind(this.#context.calls.oldestWaitMs, 1_000),
      ),
      ...diskMetrics(this.#sources),
      ...this.#nodeFamilies(status),
      ...standbyMetrics(coordinator),
      ...budgetMetrics(coordinator.budgets()),
      ...lockMetrics(coordinator.lockMetrics(), jsonCodec),
      ...queueMetrics(coordinator.queueMetrics(), jsonCodec),
      attemptMetric(coordinator.queueAttempts(), jsonCodec),
      partitionMetric(coordinator.partitionMetrics(), jsonCodec),
      ...jobMetrics(coordinator.jobMetrics(), jsonCodec),
      gauge(
        "holdfast_findings",
        "Problems that this node has detected. Run holdfast why for details.",
        coordinator
          .findings()
          .map(({ code, severity, count }) => ({ labels: { code, severity }, value: count })),
      ),
      ...this.#sources.latencies.families(),
      ...this.#etcd.families(status),
    ];
  }

  #nodeFamilies(status: CoordinatorStatus): Family[] {
    const { threads, handshakes } = this.#sources;
    const old = this.#sources.oldGeneration?.();
    const gauges: Record<string, number> = {
      term: status.term,
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
      lastIndex: status.lastIndex,
      lastTerm: status.lastTerm,
      snapshotIndex: status.snapshotIndex,
      revision: status.revision,
      isLeader: status.leader === status.nodeId ? 1 : 0,
      hasLeader: status.leader === null ? 0 : 1,
      peers: status.peers.length,
      peersConnected: status.peers.filter(peer => peer.connected).length,
      heapLimitBytes: getHeapStatistics().heap_size_limit,
      ...(old && { heapOldUsedBytes: old.usedBytes, heapOldLimitBytes: old.limitBytes }),
      handshakesQueued: handshakes.size,
      handshakesSkippedTotal: handshakes.skipped,
      inputQueued: this.#context.input.size,
      socketThreads: threads?.count ?? 0,
      socketThreadsBusySecondsTotal: threads?.busySeconds ?? 0,
    };
    return nodeMetrics({ ...gauges, ...status.counters });
  }
}

const byKind = (values: Readonly<Record<string, number>>, divisor = 1): Sample[] =>
  Object.entries(values).map(([kind, value]) => ({ labels: { kind }, value: value / divisor }));

const listenerMetrics = (sources: MetricsSources): Family[] => [
  gauge("holdfast_open_connections", "Open connections by kind.", byKind(sources.connections())),
  gauge(
    "holdfast_max_open_connections",
    "The maximum number of open client connections.",
    sources.maxConnections,
  ),
  gauge(
    "holdfast_certificate_expiry_timestamp_seconds",
    "The expiry time of the node's certificates, in seconds since 1970.",
    byKind(sources.certificateExpiries?.().ends ?? {}, 1_000),
  ),
  gauge(
    "holdfast_certificate_lifetime_seconds",
    "The total validity period of the certificate that needs renewal first.",
    byKind(sources.certificateExpiries?.().lifetimes ?? {}, 1_000),
  ),
];

type MemoryUsage = ReturnType<ApiContext["memory"]["usage"]>;

const memoryMetrics = ({
  sizeBytes,
  anonymousSizeBytes,
  used,
  refusals,
}: MemoryUsage): Family[] => [
  gauge(
    "holdfast_client_memory_bytes",
    "The used part of the memory budget for clients, by kind.",
    byKind(used),
  ),
  gauge(
    "holdfast_max_client_memory_bytes",
    "The size of the memory budget for clients.",
    sizeBytes,
  ),
  gauge(
    "holdfast_max_anonymous_client_memory_bytes",
    "The part of the memory budget that clients may use before they have logged in.",
    anonymousSizeBytes,
  ),
  counter(
    "holdfast_client_memory_refusals_total",
    "Requests and connections that were rejected, and evictions, because the budget was used up.",
    byKind(refusals),
  ),
];

function diskMetrics({ freeDiskBytes, diskSyncs }: MetricsSources): Family[] {
  const families: Family[] = [];
  if (freeDiskBytes !== undefined) {
    const help = "Free space on the disk of the data directory.";
    families.push(gauge("holdfast_disk_free_bytes", help, freeDiskBytes() ?? Number.NaN));
  }
  if (diskSyncs !== undefined) {
    const help = "The time taken to write and sync the log.";
    families.push(
      histogram("holdfast_disk_sync_duration_seconds", help, [[{ file: "log" }, diskSyncs]]),
      histogram("etcd_disk_wal_fsync_duration_seconds", help, [[{}, diskSyncs]]),
    );
  }
  return families;
}
