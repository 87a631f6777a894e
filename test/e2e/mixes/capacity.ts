/**
 * Decides whether a cluster has capacity to spare, by timing small writes through every node. A
 * busy machine, an election or a full link slows those writes too, and then excuses a timeout.
 */
import type { Node } from "../harness/cluster.js";
import { request } from "./deployment.js";
import type { Plan } from "./plan.js";

/** A write expires after 8 s in its queue, and a client with default settings gives up after 10 s. */
const MAX_QUEUED_MS = 7_000;
const QUEUED = /^holdfast_oldest_queued_call_seconds\S* (\S+)/gm;
/** The time for the disks and the CPUs in a prompt write. */
const WORK_MS = 250;

export class Capacity {
  readonly #nodes: readonly Node[];
  readonly #promptMs: number;
  /** The last unbroken series of checks in which all writes were prompt. */
  #spare = { fromMs: 0, untilMs: 0 };

  constructor({ roundTripMs, jitterMs }: Plan, nodes: readonly Node[]) {
    this.#nodes = nodes;
    // A follower's write takes two round trips, and may wait for the commit of an earlier entry.
    this.#promptMs = WORK_MS + 3 * (roundTripMs + 2 * jitterMs);
  }

  /** False for a time so recent that no check has finished since. */
  wasSpareSince(timeMs: number): boolean {
    const { fromMs, untilMs } = this.#spare;
    return fromMs <= timeMs && untilMs - timeMs >= MAX_QUEUED_MS / 2;
  }

  /** Throws if a call has been queued for too long although the cluster had capacity to spare. */
  async check(): Promise<void> {
    const readMs = performance.now();
    const queuedMs = await Promise.all(this.#nodes.map(node => this.#probe(node))).catch(
      () => null,
    );
    const nowMs = performance.now();
    this.#spare = { fromMs: queuedMs === null ? nowMs : this.#spare.fromMs, untilMs: nowMs };
    const longestMs = Math.max(...(queuedMs ?? []));
    if (longestMs > MAX_QUEUED_MS && this.wasSpareSince(readMs - MAX_QUEUED_MS))
      throw new Error(
        `a call was queued for ${longestMs} ms although the cluster had capacity to spare`,
      );
  }

  /** Returns the age of the node's oldest queued call. Rejects unless a small write is prompt. */
  async #probe(node: Node): Promise<number> {
    const metrics = await (await request(node, "/metrics")).text();
    const beganMs = performance.now();
    const response = await request(node, "/v1/kv/put", { key: "probe", value: "" });
    await response.text();
    if (!response.ok || performance.now() - beganMs > this.#promptMs) throw new Error("not prompt");
    return 1_000 * Math.max(...[...metrics.matchAll(QUEUED)].map(([, seconds]) => Number(seconds)));
  }
}
