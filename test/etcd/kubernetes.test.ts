/**
 * Kubernetes moves from etcd to a Holdfast cluster, and keeps its objects there while leaders are
 * killed.
 */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { holdfast } from "../e2e/cli/holdfast.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { until } from "../e2e/harness/until.js";
import { ROOT } from "../tidy/repository.js";
import { describeHelmReleases } from "./helm-releases.js";
import { ApiServer, type KubernetesObject } from "./kubernetes-api.js";
import { restoreAll } from "./migration.js";
import { output } from "./programs.js";
import { RealEtcd } from "./real-etcd.js";

const MAPS = "/api/v1/namespaces/default/configmaps";

/** Runs an API server on etcd and restores its data in `cluster`. Returns an object it created. */
async function migrateInto(cluster: Cluster): Promise<KubernetesObject> {
  const etcd = await RealEtcd.start("old", []);
  try {
    await etcd.ready();
    const server = await ApiServer.start(pathOf("kube-apiserver"), [etcd.url]);
    const map = { metadata: { name: "from-etcd" }, data: { greeting: "hello" } };
    const { body } = await server.ask("POST", MAPS, map).finally(() => server.close());
    const file = join(cluster.directory, "etcd.backup");
    expect(await holdfast(["backup", "from-etcd", etcd.url, file])).toMatchObject({ code: 0 });
    await restoreAll(cluster, file);
    return body;
  } finally {
    await etcd.close();
  }
}

describe("Kubernetes' API server", () => {
  let cluster: Cluster;
  let server: ApiServer;
  let migrated: KubernetesObject;
  beforeAll(async () => {
    cluster = await Cluster.plan(3);
    migrated = await migrateInto(cluster);
    for (const node of cluster.nodes) node.start();
    await cluster.ready();
    server = await ApiServer.start(pathOf("kube-apiserver"), cluster.endpoints);
  }, 500_000);
  afterAll(async () => {
    await server?.close();
    await cluster?.close();
  });

  const create = async (name: string) => {
    const map = { metadata: { name }, data: { made: new Date().toISOString() } };
    return (await server.ask("POST", MAPS, map)).status;
  };

  test("keeps objects and resource versions from etcd", async () => {
    const path = `${MAPS}/from-etcd`;
    expect(await server.ask("GET", path)).toEqual({ status: 200, body: migrated });
    // An update succeeds only if it names the object's current resource version.
    const updated = await server.ask("PUT", path, { ...migrated, data: { greeting: "again" } });
    expect(updated.status).toBe(200);
    expect(Number(updated.body.metadata.resourceVersion)).toBeGreaterThan(2 ** 40);
    expect((await server.ask("PUT", path, migrated)).status).toBe(409);
  });

  test("lists in pages of one revision, and compacts the history", async () => {
    for (let at = 0; at < 10; at += 1) expect(await create(`page-${at}`)).toBe(201);
    const { body: first } = await server.ask("GET", `${MAPS}?limit=6`);
    expect(await create("page-late")).toBe(201);
    const next = `${MAPS}?limit=6&continue=${first.metadata.continue}`;
    const { body: second } = await server.ask("GET", next);
    const names = [first, second].flatMap(({ items = [] }) => items.map(one => one.metadata.name));
    const pages = names.filter(name => name.startsWith("page-"));
    expect(pages).toEqual(Array.from({ length: 10 }, (_, at) => `page-${at}`));
    await until("the history to be compacted", async () => {
      const revision = first.metadata.resourceVersion;
      const body = { key: Buffer.from("/registry/a").toString("base64"), revision };
      const answer = await cluster.nodes[0]?.post("/v3/kv/range", body);
      return String(answer?.body.message).includes("compacted");
    });
  });

  test("loses nothing that it has acknowledged when leaders are killed", async () => {
    const seen: string[] = [];
    const stop = server.follow(MAPS, name => {
      if (name.startsWith("kept-")) seen.push(name);
    });
    onTestFinished(stop);
    const kept: string[] = [];
    const createUntil = async (count: number) => {
      while (kept.length < count) {
        // Lists are ordered by name.
        const name = `kept-${String(kept.length).padStart(2, "0")}`;
        // 409: the answer to an earlier attempt was lost with the leader.
        const isMade = async () => [201, 409].includes(await create(name));
        await until(`${name} to be created`, isMade, 60_000);
        kept.push(name);
      }
    };
    for (const count of [15, 30]) {
      const leader = await cluster.leader();
      const creating = createUntil(count);
      await leader.kill();
      await creating;
      leader.start();
      await cluster.ready();
    }
    const { body } = await server.ask("GET", MAPS);
    const names = new Set(body.items?.map(one => one.metadata.name));
    expect(kept.filter(name => !names.has(name))).toEqual([]);
    await until("the watch to show all", () => seen.length >= kept.length);
    expect(seen).toEqual(kept);
  });

  describeHelmReleases(() => server);

  test("takes the manifests in deploy/kubernetes", async () => {
    const manifests = join(ROOT, "deploy/kubernetes");
    const how = ["--dry-run=server", "--validate=strict", `--kustomize=${manifests}`];
    const shown = await output(pathOf("kubectl"), ["apply", ...server.flags, ...how]);
    expect(shown).toContain("statefulset.apps/holdfast created (server dry run)");
    expect(shown).not.toMatch(/warning|error/i);
  });
});
