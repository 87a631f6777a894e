/** Calls that the simulator itself makes at a node, to see whether the node serves. */
import type { OperationName, ParamsOf } from "holdfast-protocol";
import type { Outcome } from "../../src/replica/coordinator/index.js";
import { ADMIN_TOKEN } from "./client-endpoints.js";
import type { SimCluster } from "./cluster.js";
import type { SimNode } from "./node.js";

const EVERY_MS = 500;
/** The longest time between two successful writes through one node, in a run without faults. */
const ANSWER_MS = 1_500;
const SLOW_ANSWER_MS = 4_000;

/** Makes a call as an administrator. A process that ends meanwhile does not respond. */
export function callAt<Name extends OperationName>(
  { name, process, replica }: SimNode,
  operation: Name,
  params: ParamsOf<Name>,
  done: (outcome: Outcome<Name>) => void = () => {},
): void {
  const coordinator = replica?.coordinator;
  process.enter(() =>
    coordinator?.identify({ token: ADMIN_TOKEN }, name, caller => {
      const connection = coordinator.connect(null);
      connection.caller = caller;
      connection.call(operation, params, {}, outcome => {
        done(outcome);
        connection.close(true);
      });
    }),
  );
}

/** Calls `each` at regular intervals, until it returns false. */
function repeat(cluster: SimCluster, each: () => boolean): void {
  if (each()) cluster.loop.after(EVERY_MS, () => repeat(cluster, each));
}

function write(cluster: SimCluster, node: SimNode, applied: () => void): void {
  const value = `once:probe:${++cluster.probes}`;
  if (!node.isUp) return;
  callAt(node, "kv.put", { key: "probe", value }, outcome => {
    if (outcome.ok || outcome.failure.code === "STATE_FULL") applied();
  });
}

/**
 * Returns a query for the nodes through which no write has succeeded yet. The query also sends the
 * writes, so call it regularly.
 */
export function writeThrough(
  cluster: SimCluster,
  nodes: () => readonly SimNode[],
): () => readonly string[] {
  const served = new Set<SimNode>();
  let nextMs = 0;
  return () => {
    const left = nodes().filter(node => !served.has(node));
    if (cluster.nowMs >= nextMs) {
      nextMs = cluster.nowMs + EVERY_MS;
      for (const node of left) write(cluster, node, () => served.add(node));
    }
    return left.map(({ name }) => `a write through ${name}`);
  };
}

/** A tight bound: every node keeps answering writes promptly until `isOver` returns true. */
export function expectPromptWrites(cluster: SimCluster, isOver: () => boolean): void {
  const withinMs = cluster.truth.isSlow ? SLOW_ANSWER_MS : ANSWER_MS;
  for (const node of cluster.nodes) {
    let answeredMs = cluster.nowMs;
    repeat(cluster, () => {
      if (isOver()) return false;
      if (cluster.nowMs - answeredMs > withinMs)
        cluster.truth.fail(`${node.name} has answered no write for ${withinMs} ms`, "bound");
      write(cluster, node, () => {
        answeredMs = cluster.nowMs;
      });
      return true;
    });
  }
}

/** Deletes all jobs, because a cluster with a job keeps writing its log. */
export function forgetJobs(cluster: SimCluster): void {
  const { jobs } = cluster.truth;
  repeat(cluster, () => {
    const node = cluster.members.find(({ serves }) => serves);
    if (node !== undefined) for (const job of jobs.names) callAt(node, "job.forget", { job });
    return jobs.names.length > 0;
  });
}
