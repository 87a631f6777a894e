/** Without log format 10, a request with a key or a new setting fails and changes nothing. */
import { cancelItem, connect, findItem, type Queue } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { PEER_RELEASES } from "../../scripts/test/peer-releases.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { programsOf } from "./released.js";

async function expectRejections(queue: Queue<string>, error: object): Promise<void> {
  const calls = [
    () => cancelItem(queue, "k"),
    () => queue.push("new", { dedupeKey: "k", dedupeMode: "replace" }),
    () => queue.pushAll([{ value: "new", dedupeKey: "other", dedupeMode: "untilFinished" }]),
    () => queue.configure({ paused: true, priorityLabel: "level" }),
    () => queue.configure({ paused: true, keepDeadMs: 600_000 }),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject(error);
  expect(await queue.inspect()).toMatchObject({ ready: 1, settings: { paused: false } });
}

test("an item from format 9 can be cancelled by its key only after finalizing", async () => {
  const { server } = await programsOf(PEER_RELEASES.find(({ format }) => format === 9)!);
  const cluster = await Cluster.plan(1);
  onTestFinished(() => cluster.close());
  const [node] = cluster.nodes as [Node];
  node.start(server);
  await cluster.ready();
  const hf = connect(node.url, { quiet: true, timeoutMs: 60_000 });
  onTestFinished(() => hf.close());
  const queue = hf.queue<string>("q");
  const { id } = await queue.push("old", { dedupeKey: "k" });
  await expect(findItem(queue, "k")).rejects.toMatchObject({ code: "UNKNOWN_OPERATION" });
  await expectRejections(queue, { code: expect.stringMatching(/^UNKNOWN_(FIELD|OPERATION)$/) });

  await node.kill();
  node.start(PROGRAMS.server);
  await cluster.ready();
  expect(await findItem(queue, "k")).toMatchObject({ id });
  await expectRejections(queue, { message: expect.stringContaining("holdfast upgrade finalize") });

  await hf.call("cluster.finalize", {});
  expect(await cancelItem(queue, "k")).toEqual({ outcome: "cancelled", id });
});
