/** `/metrics` in Prometheus' text format: the process, the node, and how long operations took. */
import { getHeapStatistics } from "node:v8";
import { Gauge, Registry } from "prom-client";
import type { ApiContext } from "../api/context.js";
import { EtcdMetrics } from "./etcd.js";
import { findingMetrics } from "./findings.js";
import { type Counted, histogramLines } from "./histogram.js";
import type { Latencies } from "./latency.js";
import { lockMetrics } from "./locks.js";
import { nodeMetrics } from "./node.js";
import { collectProcessMetrics } from "./process.js";
import { queueMetrics } from "./queues.js";

const DISK_SYNC = "holdfast_disk_sync_duration_seconds";

/** By purpose: `client`, `peer`. In milliseconds since 1970. */
export type CertificateEnds = () => Readonly<Record<string, number>>;

export interface MetricsSources {
  readonly latencies: Latencies;
  /** The open ones by kind. */
  readonly connections: () => Readonly<Record<string, number>>;
  /** How many sockets of clients may be open at once. */
  readonly maxConnections: number;
  readonly certificateEnds?: CertificateEnds | undefined;
  /** On the disk of the data directory; null: unknown. */
  readonly freeDiskBytes?: (() => number | null) | undefined;
  /** How long the log's writes took until they were durable. */
  readonly diskSyncs?: Counted | undefined;
  /** Null: the main thread has the clients' sockets. */
  readonly threads: { readonly count: number; readonly busySeconds: number } | null;
}

export class Metrics {
  readonly #context: ApiContext;
  readonly #latencies: Latencies;
  readonly #diskSyncs: Counted | undefined;
  readonly #threads: MetricsSources["threads"];
  readonly #etcd = new EtcdMetrics();
  /** The node's own registry: one process may run several nodes. */
  readonly #registry = new Registry();

  constructor(context: ApiContext, sources: MetricsSources) {
    const { connections, maxConnections, certificateEnds, freeDiskBytes } = sources;
    this.#context = context;
    this.#latencies = sources.latencies;
    this.#diskSyncs = sources.diskSyncs;
    this.#threads = sources.threads;
    collectProcessMetrics(this.#registry);
    new Gauge({
      name: "holdfast_open_connections",
      help: "Open connections by kind.",
      labelNames: ["kind"],
      registers: [this.#registry],
      collect() {
        for (const [kind, open] of Object.entries(connections())) this.set({ kind }, open);
      },
    });
    new Gauge({
      name: "holdfast_max_open_connections",
      help: "How many TCP connections of clients may be open at once.",
      registers: [this.#registry],
    }).set(maxConnections);
    new Gauge({
      name: "holdfast_certificate_expiry_timestamp_seconds",
      help: "When the node's certificates end, in seconds since 1970.",
      labelNames: ["kind"],
      registers: [this.#registry],
      collect() {
        for (const [kind, endMs] of Object.entries(certificateEnds?.() ?? {}))
          this.set({ kind }, endMs / 1_000);
      },
    });
    if (freeDiskBytes === undefined) return;
    new Gauge({
      name: "holdfast_disk_free_bytes",
      help: "Free space on the disk of the data directory.",
      registers: [this.#registry],
      collect() {
        this.set(freeDiskBytes() ?? Number.NaN);
      },
    });
  }

  /**
   * The library observes this process for good, and holds its registry. So the registry lets go of
   * the node, which would otherwise stay in memory with its state.
   */
  close(): void {
    this.#registry.clear();
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  async render(): Promise<string> {
    const registered = await this.#registry.metrics();
    const { coordinator, jsonCodec } = this.#context;
    const locks = lockMetrics(coordinator.lockMetrics(), jsonCodec);
    const queues = queueMetrics(coordinator.queueMetrics(), jsonCodec);
    const findings = findingMetrics(coordinator.findings());
    const operations = this.#latencies.render();
    const own = `${this.#nodeText()}${this.#diskText()}${locks}${queues}${findings}${operations}`;
    return `${registered}\n${own}${this.#etcd.render(coordinator.status(), this.#diskSyncs)}`;
  }

  #diskText(): string {
    if (this.#diskSyncs === undefined) return "";
    const lines = [
      `# HELP ${DISK_SYNC} How long writes to the log took until they were on disk.`,
      `# TYPE ${DISK_SYNC} histogram`,
      ...histogramLines(DISK_SYNC, 'file="log"', this.#diskSyncs),
    ];
    return `${lines.join("\n")}\n`;
  }

  #nodeText(): string {
    const status = this.#context.coordinator.status();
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
      socketThreads: this.#threads?.count ?? 0,
      socketThreadsBusySecondsTotal: this.#threads?.busySeconds ?? 0,
    };
    return nodeMetrics({ ...gauges, ...status.counters });
  }
}
