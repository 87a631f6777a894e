/** The limits of overlapping rounds and batches. Scripts 34 and 35 show how they are confirmed. */
import { expect, test } from "vitest";
import { Forwarding } from "../../src/raft/reads/forwarding.js";
import { Script } from "./script.js";

/** Requests 40 overlapping reads on `node`, and delivers no message. */
function flooded(node: number) {
  const script = new Script();
  script.run(["nodes 3", "campaign 1", "stabilize"]);
  const reads = Array.from({ length: 40 }, (_, at) => [`read ${node} ${at}`, `overlap ${node}`]);
  return { script, sent: script.run(reads.flat()) };
}

const confirmed = (lines: string[]) => lines.filter(line => line.includes("confirmed"));

test("a leader has at most 32 open rounds, also when a heartbeat is due", () => {
  const { script, sent } = flooded(1);
  expect(sent.at(-1)).toBe("  1->3 heartbeat term 1 commit 1:1 round 32");
  expect(script.run(["drop 1->2", "drop 1->3", "tick 1 3"]).at(-1)).toBe(sent.at(-1));
  expect(confirmed(script.run(["stabilize"]))).toHaveLength(40);
});

test("a follower has at most 32 open batches", () => {
  const { script, sent } = flooded(2);
  expect(sent.at(-1)).toBe("  2->1 read term 1 batch 32");
  expect(confirmed(script.run(["stabilize"]))).toHaveLength(40);
});

test("a reply whose number is above or below the open batches answers none of them", () => {
  const forwarding = new Forwarding(100);
  for (const context of [7, 8]) {
    forwarding.add(context);
    forwarding.begin();
  }
  expect(forwarding.answered(100)).toEqual([]);
  expect(forwarding.answered(103)).toEqual([]);
  expect(forwarding.answered(102)).toEqual([7, 8]);
});
