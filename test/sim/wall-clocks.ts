/**
 * One wrong clock must not move the cluster's wall time ahead. The time in the log, and the time up
 * to which jobs have become due, may be ahead only as far as the clocks of two nodes have been. The
 * other models compare runs, items and mutes with the time in the log.
 */
import type { SimCluster } from "./cluster.js";
import type { SimNode } from "./node.js";

/** The documented precision of the comparison, which depends on the delay of messages. */
const PRECISION_MS = 1_500;
/** A node may have had no reply about the other clocks for this long after its start. */
const STARTING_MS = 3_000;

interface Observed {
  starts: number;
  startedMs: number;
  mostAheadMs: number;
}

export class WallClocks {
  readonly #nodes = new Map<SimNode, Observed>();
  /** The largest error of a clock that its node could not compare with any other. */
  #uncheckedMs = 0;

  check(cluster: SimCluster): void {
    const { loop, nodes, truth } = cluster;
    for (const node of nodes) this.#observe(cluster, node);
    if (truth.clocksLie) return;
    const errors = [...this.#nodes.values()].map(one => one.mostAheadMs).sort((a, b) => b - a);
    const limitMs = loop.wallMs() + Math.max(errors[1] ?? 0, this.#uncheckedMs) + PRECISION_MS;
    const { state, wallTimeMs } = truth.machine;
    const expect = (what: string, ms: number): void => {
      if (ms > limitMs) truth.fail(`${what} is ${ms - loop.wallMs()} ms ahead of the true time`);
    };
    expect("the wall time in the log", wallTimeMs);
    for (const name of truth.jobs.names) expect(name, state.jobs.get(name)?.throughMs ?? 0);
  }

  #observe({ membership, nowMs }: SimCluster, node: SimNode): void {
    const seen = this.#nodes.get(node) ?? { starts: -1, startedMs: 0, mostAheadMs: 0 };
    this.#nodes.set(node, seen);
    if (seen.starts !== node.starts) seen.startedMs = nowMs;
    seen.starts = node.starts;
    seen.mostAheadMs = Math.max(seen.mostAheadMs, node.wallAheadMs);
    const mayBeAlone = membership.electorates().some(voters => voters.length < 2);
    if (mayBeAlone || (node.isUp && nowMs - seen.startedMs < STARTING_MS))
      this.#uncheckedMs = Math.max(this.#uncheckedMs, node.wallAheadMs);
  }
}
