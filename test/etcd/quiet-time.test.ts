/** etcd's own clients decide for themselves when they hold a lock, and must still wait. */
import { expect, onTestFinished, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { restoreQuietly } from "../e2e/harness/restore.js";
import { until } from "../e2e/harness/until.js";
import { buildGoProgram, output } from "./programs.js";

const program = await buildGoProgram();

test("etcdctl lock, and Go's mutex and election, wait for the quiet time of a restore", async () => {
  const cluster = await Cluster.start(1);
  onTestFinished(() => cluster.close());
  const endQuietTime = await restoreQuietly(cluster);
  const node = cluster.nodes[0]!;
  const { host } = new URL(node.url);
  const finished: string[] = [];
  const outputs = [
    output(pathOf("etcdctl"), [`--endpoints=${host}`, "lock", "billing", "--", "echo", "working"]),
    output(program, ["once", host]),
  ].map(running => running.then(text => finished.push(text)));

  // Each of the three requests is a transaction, which the node retries.
  await until("the requests to be retried", async () => {
    const metrics = await (await fetch(`${node.url}/metrics`)).text();
    const count = /^holdfast_operation_duration_seconds_count\{[^}]*"kv\.txn"[^}]*\} (\d+)/m.exec(
      metrics,
    )?.[1];
    return finished.length > 0 || Number(count) >= 9;
  });
  expect(finished).toEqual([]);
  await endQuietTime();
  await Promise.all(outputs);
  expect(finished.sort()).toEqual(["working\n", "working\nworking\n"]);
});
