/** Libraries for etcd's v2 API. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { InstalledLibraries } from "./installed.js";
import { output } from "./programs.js";

const libraries = new InstalledLibraries();
let cluster: Cluster;
beforeAll(async () => {
  // Before the node, which would only wait for them.
  libraries.npm("node-etcd@7");
  libraries.pip("python-etcd==0.4.5");
  cluster = await Cluster.start(1);
});
afterAll(async () => {
  await cluster?.close();
  libraries.remove();
});

const addressOf = (): URL => new URL(cluster.nodes[0]?.url ?? "");

test("npm's node-etcd", async () => {
  expect(await libraries.say("uses-node-etcd.cjs", addressOf().host)).toEqual([
    "compareAndSwap /npm/a",
    "create /npm/queue/N",
    "created true",
    "delete /npm/a",
    "error 100",
    "get 1",
    "set /npm/a",
  ]);
});

test("Python's etcd, with its lock", async () => {
  const { hostname, port } = addressOf();
  expect(await libraries.say("uses_etcd.py", hostname, port)).toEqual([
    "busy False",
    "compare 101",
    "leaves ['/python/a', '/python/dir/x']",
    "order first second",
    "read 1",
  ]);
});

test("etcdctl with the v2 API", async () => {
  const etcdctl = (...words: string[]): Promise<string> =>
    output(pathOf("etcdctl"), [`--endpoints=${addressOf().origin}`, ...words], {
      ETCDCTL_API: "2",
    });
  expect(await etcdctl("set", "/ctl/a", "1", "--ttl=60")).toBe("1\n");
  expect(await etcdctl("mkdir", "/ctl/dir")).toBe("");
  expect(await etcdctl("ls", "--recursive", "/ctl")).toBe("/ctl/a\n/ctl/dir\n");
  expect(await etcdctl("rm", "--recursive", "/ctl")).toBe("");
  await expect(etcdctl("get", "/ctl/a")).rejects.toThrow("100: Key not found (/ctl)");
  expect(await etcdctl("cluster-health")).toContain("cluster is healthy");
});
