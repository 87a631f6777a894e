/**
 * Members compare how much log each other has had, and refuse one that has less than before. That
 * must not stop a member whose directory is as it left it, whatever else happens to it.
 */
import { expect, test } from "vitest";
import { SeededRandom } from "../../src/base/random.js";
import { DEFAULT_LOG_LIMITS } from "../../src/log/index.js";
import { cases } from "../effort.js";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

/** Snapshots are installed often, and segments removed. */
const LIMITS = {
  raft: { ...DEFAULT_LOG_LIMITS.raft, tailBytes: 1_000 },
  storage: { ...TEST_LIMITS.storage, segmentBytes: 8 * 1024, pieceBytes: 4 * 1024 },
};

function end(node: TestNode, how: number): void {
  if (how === 0) node.kill();
  else if (how === 1) node.crash();
  else node.stop();
}

function run(seed: number): void {
  const random = new SeededRandom(seed);
  const cluster = new Cluster(["a", "b", "c"], seed, LIMITS);
  const stopping = new Set<TestNode>();
  const step = (at: number): void => {
    const node = cluster.nodes[random.below(3)] as TestNode;
    const draw = random.below(10);
    if (draw < 4) {
      for (let n = 0; n < 20; n++) cluster.serving()?.append(`${at}.${n} ${"x".repeat(200)}`);
    } else if (stopping.has(node)) {
      // A power failure may interrupt an orderly stop, or follow it.
      stopping.delete(node);
      node.crash();
    } else if (!node.isUp) {
      node.start();
    } else if (draw < 7 && node.started?.failure === null) {
      node.snapshot();
    } else {
      const how = random.below(3);
      if (how === 2) stopping.add(node);
      end(node, how);
    }
    cluster.advance(random.below(4) === 0 ? 3_000 : random.below(200));
    for (const { host, started } of cluster.nodes)
      expect([...host.failures, started?.failure ?? null]).toEqual([null]);
  };
  for (let at = 0; at < 60; at++) step(at);
}

test("a member that has lost nothing is never refused", () => {
  for (let seed = 1; seed <= cases(8); seed++) {
    try {
      run(seed);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
});
