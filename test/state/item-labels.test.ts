/** The limits on the labels of items. `queues.test.ts` checks that items keep their labels. */
import { expect, test } from "vitest";
import { type Command, listQueueItems } from "../../src/state/index.js";
import { Driver } from "./driver.js";

function push(items: number, labelCount = 16, bytes = 256): Command {
  const entries = Array.from({ length: labelCount }, (_, n) => [`l${n}`, "x".repeat(bytes)]);
  const item = { value: "", labels: Object.fromEntries(entries) };
  return { kind: "queue.push", name: "q", items: Array(items).fill(item) };
}

test("labels count towards the state, a page and a claim", () => {
  const driver = new Driver({ maxStateBytes: 40_000, maxRangeBytes: 12_000 });
  expect(driver.do(push(5))).toMatchObject({ code: "QUEUE_FULL" });
  expect(driver.do(push(3)).kind).toBe("pushed");
  expect(listQueueItems(driver.machine.state, "q", 0, 9).items).toHaveLength(2);
  const claim = { name: "q", lease: { id: "a", ttlMs: 5_000 }, limit: 9, asksAgain: false };
  expect(driver.do({ kind: "queue.claim", ...claim })).toMatchObject({ count: 2 });
});

test("too many or too long labels are rejected", () => {
  for (const command of [push(1, 17), push(1, 1, 257)])
    expect(new Driver().do(command)).toMatchObject({ details: { parameter: "labels" } });
});
