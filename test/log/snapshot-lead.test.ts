/** A leader's log cannot outrun the snapshot that would shorten it. */
import { expect, test } from "vitest";
import type { LogIndex } from "../../src/base/ids.js";
import { Cluster } from "./cluster.js";

test("large entries wait for the snapshot in progress, and small entries do not", () => {
  const cluster = new Cluster(["a"], 1, { maxLeadBytes: 50_000 });
  const node = cluster.node("a");
  node.start();
  cluster.append("one");
  cluster.untilAllHave("one");
  const accepted = (bytes: number): number => {
    let count = 0;
    for (; count < 20 && node.append("x".repeat(bytes)) !== null; count++) cluster.advance(50);
    return count;
  };
  const sink = node.running.beginSnapshot(node.host.last as LogIndex);
  expect(accepted(10_000)).toBe(5);
  sink?.write(new Uint8Array(30_000), () => {});
  cluster.advance(50);
  expect(accepted(10_000)).toBe(3);
  expect(accepted(200)).toBe(20);
  sink?.abort();
  expect(accepted(10_000)).toBe(20);
});
