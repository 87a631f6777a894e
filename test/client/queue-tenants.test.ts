/** Configuring, listing and repairing the tenants of a queue, with a whole cluster in memory. */
import type { ListingOptions, Queue } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

const of = (customer: string, value: string, group?: string) => ({
  value,
  labels: { customer },
  ...(group === undefined ? {} : { group }),
});

async function withTenants(): Promise<Queue<string>> {
  const queue = (await begin()).connect().queue<string>("q");
  await queue.configureTenants({ label: "customer" });
  return queue;
}

async function valuesOf(queue: Queue<string>, options?: ListingOptions): Promise<string[]> {
  const values: string[] = [];
  for await (const { text } of queue.items(options)) values.push(JSON.parse(text));
  return values;
}

async function killAll(queue: Queue<string>): Promise<void> {
  for (const item of await queue.claim({ limit: 100, waitMs: 0 }))
    await item.nack({ outcome: "dead" });
}

test("configureTenants changes only the given settings, and turns tenants off", async () => {
  const queue = await withTenants();
  await queue.configureTenants({ maxClaimed: 2, rateLimit: 5, rateWindowMs: 1_000 });
  const settings = await queue.configureTenants({ rateLimit: 0, returnDelaysTenant: true });
  expect(settings).toEqual({ label: "customer", maxClaimed: 2, returnDelaysTenant: true });
  await queue.pushAll(Array(3).fill(of("a", "x")));
  expect(await queue.inspect()).toMatchObject({
    tenantSettings: settings,
    tenantCount: 1,
    claimable: 2,
  });
  expect(await queue.configureTenants({ off: true })).toBeUndefined();
  expect(await queue.inspect()).toMatchObject({ claimable: 3 });
});

test("limitTenant sets and clears an exception, and records who paused the tenant", async () => {
  const queue = await withTenants();
  await queue.configureTenants({ maxClaimed: 2 });
  const change = { maxClaimed: 0, maxItems: 9, paused: true, by: "ana", reason: "unpaid" };
  expect(await queue.limitTenant("007", change)).toEqual({
    limits: { maxItems: 9 },
    exception: { maxClaimed: 0, maxItems: 9 },
    paused: true,
  });
  expect((await queue.tenants({ tenant: "007" })).tenants).toMatchObject([
    { tenant: "007", heldBy: "paused", pause: { by: "ana", why: "unpaid" } },
  ]);
  expect(await queue.limitTenant("007", { clear: true, paused: false })).toEqual({
    limits: { maxClaimed: 2 },
    paused: false,
  });
});

test("tenants lists pages in order of name, and counts the items without a tenant", async () => {
  const queue = await withTenants();
  await queue.pushAll([of("Zoë", "1"), of("B", "2"), of("A", "3"), { value: "4" }]);
  expect(await queue.tenants({ after: "", limit: 2 })).toMatchObject({
    tenantSettings: { label: "customer" },
    tenants: [{ tenant: "A", ready: 1 }, { tenant: "B" }],
    shared: { ready: 1 },
    total: 3,
    more: true,
  });
  expect(await queue.tenants({ after: "B" })).toMatchObject({
    tenants: [{ tenant: "Zoë" }],
    more: false,
  });
});

test("misspelt and misplaced settings are rejected", async () => {
  const queue = await withTenants();
  for (const call of [
    () => queue.configureTenants({ maxClaims: 1 } as never),
    () => queue.configureTenants({ name: "other" } as never),
    () => queue.configureTenants({}, { maxClaimed: 1 } as never),
    () => queue.limitTenant("a", { pause: true } as never),
    () => queue.tenants({ tenants: "a" } as never),
    () => queue.purge("all", { tenants: "a" } as never),
    () => queue.requeue("dead", { tenants: "a" } as never),
  ])
    await expect(call()).rejects.toMatchObject({ code: "UNKNOWN_FIELD" });
  await expect(queue.configureTenants("customer" as never)).rejects.toThrow("settings must be");
  await expect(queue.limitTenant("a", undefined as never)).rejects.toThrow("settings must be");
});

test("a number is rejected as a tenant's name", async () => {
  const queue = await withTenants();
  const tenant = 42 as never;
  for (const call of [
    () => queue.limitTenant(tenant, { paused: true }),
    () => queue.tenants({ tenant }),
    () => valuesOf(queue, { tenant }),
    () => queue.requeue("dead", { tenant }),
    () => queue.purge("all", { tenant }),
  ])
    await expect(call()).rejects.toThrow(/tenant must be a string.*"42"/);
});

test("a missing tenant never selects the whole queue", async () => {
  const queue = await withTenants();
  const { id } = await queue.push("1", { labels: { customer: "a" }, group: "g" });
  await killAll(queue);
  for (const tenant of [undefined, null, ""] as never[])
    for (const options of [{ tenant }, { tenant, group: "g" }])
      for (const call of [
        () => queue.purge("all", options),
        () => queue.purge("dead", options),
        () => queue.requeue("dead", options),
        () => queue.requeue(undefined, options),
      ])
        await expect(call()).rejects.toThrow("tenant must be a non-empty string");
  await expect(queue.purge([id], { tenant: "b" })).rejects.toThrow("tenant must be omitted");
  await expect(queue.requeue({ tenant: "b" } as never)).rejects.toThrow("ids");
  expect(await queue.purge("all", { tenant: "b" })).toBe(0);
  expect(await queue.inspect()).toMatchObject({ dead: 1 });
});

test("items are listed, requeued and purged by tenant and group", async () => {
  const queue = await withTenants();
  await queue.pushAll([of("a", "1", "g"), of("a", "2"), of("a", "3", "h"), of("b", "4")]);
  await killAll(queue);
  expect(await valuesOf(queue, { tenant: "a", group: "g" })).toEqual(["1"]);
  expect(await queue.requeue("dead", { tenant: "a", group: "g" })).toBe(1);
  expect(await queue.purge("dead", { tenant: "a", group: "h" })).toBe(1);
  expect(await queue.requeue(undefined, { tenant: "a" })).toBe(1);
  expect(await queue.purge("dead", { tenant: "a" })).toBe(0);
  expect(await valuesOf(queue, { state: "dead" })).toEqual(["4"]);
});

test("a purge of a tenant includes items that were pushed before tenants were on", async () => {
  const queue = (await begin()).connect().queue<string>("q");
  await queue.pushAll(Array(1_000).fill(of("a", "old")));
  await expect(queue.purge("all", { tenant: "a" })).rejects.toThrow("the queue has no tenants");
  await queue.configureTenants({ label: "customer" });
  await queue.pushAll([of("a", "new"), of("ab", "other"), { value: "none" }]);
  expect(await queue.purge("all", { tenant: "a" })).toBe(1_001);
  expect(await valuesOf(queue)).toEqual(["other", "none"]);
});

test("a worker gets tenants in turn, and a claim respects a tenant's limit", async () => {
  const queue = await withTenants();
  await queue.pushAll(["a1", "a2", "a3", "b1", "b2"].map(value => of(value.charAt(0), value)));
  const seen: string[] = [];
  await queue.work(({ value }) => void seen.push(value), { untilEmpty: true });
  expect(seen).toEqual(["a1", "b1", "a2", "b2", "a3"]);
  await queue.configureTenants({ maxClaimed: 1 });
  await queue.pushAll([of("a", "a4"), of("a", "a5"), of("b", "b3")]);
  expect(await queue.claim({ limit: 10, waitMs: 0 })).toHaveLength(2);
});
