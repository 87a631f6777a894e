/** Finding and removing leases, mutes and declarations from the command line. */

import { connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

let cluster: Cluster;
let client: ReturnType<typeof connect>;
const run = (...args: string[]) =>
  new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "" }).ended;
const jsonOf = async (...args: string[]): Promise<unknown> =>
  JSON.parse((await run(...args, "--json")).out);

beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = connect(cluster.endpoints);
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
});

test("lease revoke takes an owner or several leases, and spares other leases", async () => {
  const grant = async (owner: string): Promise<string> =>
    (await client.leases.grant({ ttlMs: 600_000, owner })).lease;
  await Promise.all(Array.from({ length: 100 }, () => grant("leak")));
  const [a, b, kept] = await Promise.all([grant("leak2"), grant("leak2"), grant("leak2")]);
  for (const words of [[], ["--owned-by", ""], [kept, "--owned-by", "leak"]])
    expect((await run("lease", "revoke", ...words)).code).toBe(2);
  expect(await jsonOf("lease", "revoke", "--owned-by", "leak")).toEqual({ count: 100 });
  expect((await run("lease", "revoke", a, b)).out).toBe("revoked 2 leases\n");
  expect((await run("lease", "revoke", a, b)).code).toBe(1);
  expect(await jsonOf("lease", "list")).toMatchObject([{ lease: kept }]);
});

test("unmute --list shows a mute that covers no finding", async () => {
  await client.call("diagnosis.mute", {
    kind: "lock",
    name: "gone",
    forMs: 600_000,
    why: "später",
  });
  expect((await run("unmute", "--list")).out).toMatch(/\nlock +gone .* später\n$/);
  for (const words of [[], ["lock", "gone", "--list"]])
    expect((await run("unmute", ...words)).code).toBe(2);
  expect((await run("unmute", "lock", "gone")).code).toBe(0);
  expect(await jsonOf("unmute", "--list")).toEqual([]);
});

test("expect --list shows the declarations of locks and queues", async () => {
  await client.lock("l").expect({ permanent: true });
  await client.queue("q").expect({ waitMs: 5_000 });
  expect(await jsonOf("expect", "--list")).toEqual([
    { kind: "lock", name: "l", permanent: true },
    { kind: "queue", name: "q", waitMs: 5_000 },
  ]);
  expect((await run("expect", "lock", "--clear")).code).toBe(2);
});

test("queue purge --prefix deletes the items of all queues with that prefix", async () => {
  const names = [...Array.from({ length: 70 }, (_, n) => `customer/${n}`), "customers"];
  await Promise.all(names.map(name => client.call("queue.push", { name, value: "" })));
  for (const words of [["", "--all"], ["customer/"], ["customer/", "1"]])
    expect((await run("queue", "purge", "--prefix", ...words)).code).toBe(2);
  expect((await run("queue", "purge", "customer/", "--prefix", "--dead")).code).toBe(1);
  expect(await jsonOf("queue", "purge", "customer/", "--prefix", "--all")).toEqual({ purged: 70 });
  expect(await jsonOf("queue", "list", "customer")).toMatchObject([{ name: "customers" }]);
});

test("forget --prefix keeps the jobs and sets that have workers", async () => {
  const grant = async () => (await client.call("lease.grant", { ttlMs: 600_000 })).lease;
  const [lease, ended] = [await grant(), await grant()];
  for (const name of ["order/1", "order/2", "order/used", "other"]) {
    await client.call("job.define", { job: name, cron: "0 3 29 2 *" });
    await client.call("partition.join", {
      name,
      count: 2,
      lease: name === "order/used" ? lease : ended,
    });
  }
  await client.call("job.claim", { job: "order/used", lease, waitMs: 0 }).catch(() => {});
  await client.call("lease.revoke", { lease: ended });
  for (const family of ["job", "partitions"]) {
    expect((await run(family, "forget", "", "--prefix")).code).toBe(2);
    expect(await jsonOf(family, "forget", "order/", "--prefix")).toEqual({ count: 2 });
    expect(await jsonOf(family, "list")).toHaveLength(2);
  }
});
