/** A purge of waiting items needs log format 11, and no older program misreads it. */
import { createRequire } from "node:module";
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { programsOf } from "./released.js";

test("the purge deletes nothing until the upgrade is finalized", async () => {
  const { server, client } = await programsOf(RELEASES.find(one => one.version === "0.10.0")!);
  const cluster = await Cluster.plan(1);
  onTestFinished(() => cluster.close());
  const [node] = cluster.nodes as [Node];
  node.start(server);
  await cluster.ready();
  const options = { quiet: true, timeoutMs: 60_000 };
  const hf = connect(node.url, options);
  onTestFinished(() => hf.close());
  const queue = hf.queue<number>("q");
  await queue.pushAll([{ value: 1 }, { value: 2 }]);
  await hf.call("queue.claim", { name: "q", ttlMs: 600_000 });
  const texts = async (which: object) => {
    let all = "";
    for await (const { text } of queue.items(which)) all += text;
    return all;
  };

  await expect(queue.purge("waiting")).rejects.toThrow(/state/);
  await expect(texts({ newestFirst: true })).rejects.toThrow(/newestFirst/);
  expect(await texts({ newestFirst: false })).toBe("12");
  await node.kill();
  node.start(PROGRAMS.server);
  await cluster.ready();
  await expect(queue.purge("waiting")).rejects.toThrow("holdfast upgrade finalize");
  expect(await texts({ state: "waiting" })).toBe("2");

  await hf.call("cluster.finalize", {});
  const released = createRequire(import.meta.url)(client).connect(node.url, options) as typeof hf;
  onTestFinished(() => released.close());
  await expect(released.queue("q").purge("waiting")).rejects.toThrow("which");
  expect([await queue.purge("waiting"), await texts({})]).toEqual([1, "1"]);
});
