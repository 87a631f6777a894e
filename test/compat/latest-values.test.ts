/** The dedupe mode `latest` needs log format 11, but no new worker. */
import { createRequire } from "node:module";
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { programsOf } from "./released.js";

test("the mode is rejected until the upgrade is finalized, and old workers process it", async () => {
  const { server, client } = await programsOf(RELEASES.find(one => one.version === "0.10.0")!);
  const cluster = await Cluster.plan(1);
  onTestFinished(() => cluster.close());
  const [node] = cluster.nodes as [Node];
  const start = async (program: typeof server) => {
    node.start(program);
    await cluster.ready();
  };
  await start(server);
  const options = { quiet: true, timeoutMs: 60_000 };
  const hf = connect(node.url, options);
  onTestFinished(() => hf.close());
  const queue = hf.queue<string>("q");
  const push = (value: string) => queue.push(value, { dedupeKey: "k", dedupeMode: "latest" });
  const { id } = await queue.push("1", { dedupeKey: "k", dedupeMode: "replace" });

  for (const program of [PROGRAMS.server, server, PROGRAMS.server]) {
    await expect(push("rejected")).rejects.toThrow(/dedupeMode/);
    await node.kill();
    await start(program);
  }
  await expect(push("rejected")).rejects.toThrow("holdfast upgrade finalize");
  await hf.call("cluster.finalize", {});
  expect(await push("2")).toMatchObject({ id });

  const released = createRequire(import.meta.url)(client).connect(node.url, options) as typeof hf;
  onTestFinished(() => released.close());
  const seen: string[] = [];
  const handle = async ({ value }: { value: string }) => {
    if (seen.push(value) > 1) return;
    await push("3");
    throw new Error("the first value fails");
  };
  const stop = new AbortController();
  const working = released.queue<string>("q").work(handle, { signal: stop.signal, onError() {} });
  await expect.poll(() => seen).toEqual(["2", "3"]);
  stop.abort();
  await working;
});
