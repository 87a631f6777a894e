import { expect, test } from "vitest";
import { NodeTime } from "../../../src/replica/kernel/clock/time.js";
import { Gate } from "../../../src/replica/kernel/gate/gate.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

test("held input that needs several slices is handled in order without any further input", () => {
  const loop = new VirtualEventLoop();
  let nowMs = 0;
  const time = new NodeTime({ monotonicMs: () => nowMs, wallMs: () => 0, after: () => () => {} });
  const gate: Gate = new Gate(time, () => loop.schedule(() => gate.flush()));
  const handled: number[] = [];
  gate.close();
  for (const input of [1, 2, 3, 4, 5])
    gate.admit(() => {
      nowMs += 6;
      handled.push(input);
    });
  gate.open();
  loop.turn();
  expect(handled).toEqual([1, 2]);
  loop.settle();
  expect(handled).toEqual([1, 2, 3, 4, 5]);
  expect(gate.holdsClients).toBe(false);
});
