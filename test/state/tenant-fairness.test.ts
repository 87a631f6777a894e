/** One tenant's burst does not delay the other tenants of a queue. */
import { expect, test } from "vitest";
import { measureFairness } from "./tenant-fairness.js";

test("small tenants wait less than a second behind a burst of rejected webhooks", async () => {
  const { longestWaitMs, rejectedCalls } = await measureFairness("webhooks, returnDelaysTenant");
  expect(longestWaitMs).toBeLessThan(1_000);
  expect(rejectedCalls).toBeGreaterThan(0);
});

test("with a known rate, no webhook is rejected and the burst is done within 100 s", async () => {
  const { longestWaitMs, rejectedCalls, burstMs } = await measureFairness("webhooks, known rate");
  expect(longestWaitMs).toBeLessThan(1_000);
  expect(rejectedCalls).toBe(0);
  expect(burstMs).toBeLessThanOrEqual(100_000);
});

test("a tenant runs three imports at once, and small tenants wait less than a second", async () => {
  const { longestWaitMs, mostAtOnce } = await measureFairness("imports, maxClaimed 3");
  expect(longestWaitMs).toBeLessThan(1_000);
  expect(mostAtOnce).toBe(3);
});
