/**
 * etcd's client libraries for JavaScript and Python, in the versions that programs get today.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { InstalledLibraries } from "./installed.js";

const libraries = new InstalledLibraries();
let cluster: Cluster;
beforeAll(async () => {
  // Before the node, which would only wait for them.
  libraries.npm("etcd3@1");
  libraries.pip("etcd3==0.12.0", "protobuf<4");
  cluster = await Cluster.start(1);
});
afterAll(async () => {
  await cluster?.close();
  libraries.remove();
});

const addressOf = (): URL => new URL(cluster.nodes[0]?.url ?? "");

test("npm's etcd3", async () => {
  expect(await libraries.say("uses-etcd3.mjs", addressOf().host)).toEqual([
    "delete npm/leased",
    "get 1",
    "locked",
    "put npm/a 1",
    "put npm/a 2",
    "put npm/leased x",
  ]);
});

test("Python's etcd3", async () => {
  const { hostname, port } = addressOf();
  expect(await libraries.say("uses_etcd3.py", hostname, port)).toEqual([
    "DeleteEvent python/leased",
    "PutEvent python/a 1",
    "PutEvent python/a 2",
    "PutEvent python/leased x",
    "get 1",
    "locked True",
    "transaction True",
  ]);
});
