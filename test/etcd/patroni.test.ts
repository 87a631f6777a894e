/** PostgreSQL fails over by Patroni, whose leader lock is in Holdfast. */
import { chmodSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { InstalledLibraries } from "./installed.js";
import { Patroni, patroniFolder } from "./patroni.js";

const libraries = new InstalledLibraries();
const folder = patroniFolder();
let cluster: Cluster;
beforeAll(async () => {
  // Before the cluster, which would only wait for it.
  libraries.pip("patroni[etcd3]==4.1.5", "psycopg");
  cluster = await Cluster.start(3);
});
afterAll(async () => {
  await cluster?.close();
  libraries.remove();
  folder.remove();
});

test("a killed node of Holdfast changes nothing, a killed PostgreSQL server is replaced", async () => {
  chmodSync(libraries.directory, 0o755);
  const start = (name: string) =>
    Patroni.start(name, folder.path, libraries.directory, cluster.endpoints);
  const first = await start("first");
  let second: Patroni | null = null;
  try {
    await first.shows("a leader", ([one]) => one?.role === "leader" && one.state === "running");
    second = await start("second");
    await second.shows("a copy", members => members.some(({ state }) => state === "streaming"));

    await (await cluster.leader()).kill();
    await cluster.leader();
    await second.shows("the same leader, on its first timeline", members =>
      members.some(
        ({ name, role, timeline }) => [name, role, timeline].join() === "first,leader,1",
      ),
    );

    await first.kill();
    await second.shows("the other one to lead", members =>
      members.some(({ name, role }) => name === "second" && role === "leader"),
    );
    expect(cluster.nodes.filter(node => node.running)).toHaveLength(2);
  } finally {
    await Promise.all([first.kill(), second?.kill()]);
  }
});
