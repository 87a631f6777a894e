/** Test clients in a namespace, with the names that the client itself builds or parses. */
import { barrier, counter, doubleBarrier, latch } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "./begin.js";

async function withClients() {
  const cluster = await begin({ nodes: 1 });
  return { cluster, root: cluster.connect(), hf: cluster.connect({ namespace: "CI/run-1" }) };
}

test("a test client's lock has its full name outside the namespace", async () => {
  const { cluster, root, hf } = await withClients();
  expect((await hf.lock("a").acquire()).name).toBe("a");
  const tried = root.lock("CI/run-1/a").acquire({ waitMs: 0 });
  await expect(tried).rejects.toMatchObject({ code: "LOCK_HELD" });
  await cluster.connect({ namespace: "ci/run-1" }).lock("a").acquire({ waitMs: 0 });
  expect(() => cluster.connect({ namespace: "a//b" })).toThrow("must not be empty");
});

test("recipes, jobs and partitions see relative names, and stay inside", async () => {
  const { cluster, root, hf } = await withClients();
  await counter(hf, "visits").add(2);
  await barrier(hf, "gate").close();
  await latch(hf, "ready", 1).countDown("w1");
  await latch(hf, "ready", 1).wait();
  await doubleBarrier(hf, "round", 1).enter();
  await hf.registry("api").register("url", { id: "one" });
  expect((await hf.registry("api").members()).list.map(({ id }) => id)).toEqual(["one"]);
  expect((await hf.kv.live({ prefix: "" })).get("visits")).toBe("2");

  const seen = new Set<string>();
  void hf.schedule("nightly", { every: 1000 }).work(run => void seen.add(run.job));
  void hf.partitions("shards", { count: 1 }).work(({ name, index }) => {
    seen.add(`${name} ${index}`);
    return new Promise(() => {});
  });
  await cluster.advance(10_000);
  expect([...seen].sort()).toEqual(["nightly", "shards/0 0"]);

  const { records } = await root.call("kv.range", { prefix: "" });
  expect(records.filter(({ key }) => !String(key).startsWith("CI/run-1/"))).toEqual([]);
});

test("clearing stops at a held lock unless it is forced, and never accepts the root", async () => {
  const { root, hf } = await withClients();
  await root.kv.put("CI/run-10/a", "outside");
  await hf.kv.put("a", "inside");
  await hf.queue("mail").push("hello");
  const held = await hf.lock("report").acquire();
  await expect(hf.clearNamespace()).rejects.toMatchObject({
    code: "NAMESPACE_IN_USE",
    details: { locks: 1 },
  });
  await expect(root.clearNamespace({ force: true })).rejects.toMatchObject({
    code: "INVALID_PARAMETER",
  });
  const deleted = await hf.clearNamespace({ force: true });
  expect(deleted).toMatchObject({ keys: 1, locks: 1, queues: 1, items: 1, jobs: 0 });
  const { records } = await root.call("kv.range", { prefix: "" });
  expect(records.map(({ key }) => key)).toEqual(["CI/run-10/a"]);
  expect(held.signal.aborted).toBe(true);
});
