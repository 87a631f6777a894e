/** One attempt to finalize an upgrade. log-format.ts checks its outcome against the log. */
import { ERRORS } from "holdfast-protocol";
import type { ReplicaCore } from "../../src/replica/kernel/core.js";
import { ENTRY_FORMAT } from "../../src/state/index.js";
import type { SimCluster } from "./cluster.js";
import { sometimes } from "./coverage.js";
import type { SimNode } from "./node.js";
import { callAt } from "./probes.js";
import { isTransient } from "./work.js";

/** Calls `cluster.finalize` at a node that runs this release. */
export function finalizeThrough(cluster: SimCluster, node: SimNode, succeeded = () => {}): void {
  const { format, truth } = cluster;
  const attempt = format.began();
  cluster.note(`finalize through ${node.name}`);
  callAt(node, "cluster.finalize", {}, outcome => {
    const code = outcome.ok ? "done" : outcome.failure.code;
    cluster.note(`finalize through ${node.name}: ${code}`);
    truth.count(`finalize ${code}`);
    if (outcome.ok) {
      format.succeeded(outcome.result.format);
      succeeded();
      return;
    }
    const { failure } = outcome;
    if (failure.code === "MEMBERS_NOT_UPGRADED") sometimes("finalize named a member");
    else if (!isTransient(outcome) && !(cluster.hasUsers && code === "NOT_AUTHENTICATED"))
      truth.fail(`finalize fails with ${code} (${failure.message})`, "liveness");
    if (ERRORS[failure.code].outcome === "not-applied") format.failed(attempt, code);
    else sometimes("the outcome of finalize was unknown");
  });
}

/**
 * Asks the leader directly, like a node whose own survey of the members is outdated. That survey
 * would otherwise hide every mistake in the leader's survey.
 */
export function finalizeAtLeader(cluster: SimCluster, { name, process, replica }: SimNode): void {
  const attempt = cluster.format.began();
  cluster.note(`finalize at the leader ${name}`);
  process.enter(() =>
    (replica?.internals as ReplicaCore | undefined)?.formats.open(ENTRY_FORMAT, missing => {
      if (missing?.length === 0) return;
      if (missing?.some(({ role }) => role === "learner")) sometimes("a learner blocked finalize");
      cluster.format.failed(attempt, "the leader's refusal");
    }),
  );
}
