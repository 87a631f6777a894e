/** The clock of a simulated process. The product relies on its contract. */
import { expect, test } from "vitest";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { Process } from "./process.js";

test("the monotonic clock does not go backwards after overlapping suspensions", () => {
  const loop = new VirtualEventLoop();
  const node = new Process({ loop, name: "n1", originMs: 500, driftPpm: 0, onRun() {} });
  const suspend = (ms: number) => {
    node.pause();
    loop.after(ms, () => {
      node.sleptFor(ms);
      node.resume();
    });
  };
  const readings: number[] = [];
  const read = () => node.enter(() => readings.push(node.monotonicMs()));
  loop.advance(100);
  read();
  suspend(1_000);
  loop.advance(200);
  suspend(300);
  loop.advance(850);
  read();
  expect(readings).toEqual([600, 650]);
});
