/** Many requests for `/metrics` at the same time. */
import { connect } from "node:http2";
import { expect, test } from "vitest";
import { Scrapes } from "../../src/metrics/scrapes.js";
import { nodeClock } from "../../src/server/ports/index.js";
import { startNode } from "./node-under-test.js";

test("scrapes that arrive during a pause share their renderings", async () => {
  const node = await startNode();
  const held: (() => void)[] = [];
  let [isPaused, renderings] = [true, 0];
  node.coordinator.whenReadable = read => {
    renderings++;
    if (isPaused) held.push(read);
    else read();
  };
  const session = connect(node.url);
  const statusOf = (path: string) =>
    new Promise(resolve => {
      const stream = session.request({ ":path": path }).resume();
      stream.on("response", headers => stream.on("end", () => resolve(headers[":status"])));
    });
  try {
    const scrapes = Array.from({ length: 20 }, () => statusOf("/metrics"));
    await statusOf("/livez");
    isPaused = false;
    for (const read of held) read();
    expect(await Promise.all(scrapes)).toEqual(Array(20).fill(200));
    expect(renderings).toBeLessThanOrEqual(2);
  } finally {
    session.close();
    await node.stop();
  }
});

test("at most 1,000 scrapes wait, and a failed rendering frees their places", async () => {
  const scrapes = new Scrapes({ clock: nodeClock }, () => Promise.reject(new Error("failed")));
  const results: unknown[] = [];
  const accepted = Array.from({ length: 1_001 }, () => scrapes.add(result => results.push(result)));
  expect(accepted.indexOf(false)).toBe(1_000);
  await expect.poll(() => results.length).toBe(1_000);
  expect(await new Promise(resolve => scrapes.add(resolve))).toBeInstanceOf(Error);
});
