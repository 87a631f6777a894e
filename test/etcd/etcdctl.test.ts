/** etcd's own command line, used as in its introduction. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { type Place, places } from "../e2e/harness/members.js";
import { until } from "../e2e/harness/until.js";
import { output } from "./programs.js";

const KEYS = 10_500;

describe("etcdctl", () => {
  let cluster: Cluster;
  let endpoints: string;
  beforeAll(async () => {
    cluster = await Cluster.start(3);
    endpoints = cluster.endpoints.map(url => new URL(url).host).join(",");
  });
  afterAll(() => cluster.close());

  const etcdctl = (...words: string[]): Promise<string> =>
    output(pathOf("etcdctl"), [`--endpoints=${endpoints}`, ...words]);

  test("puts, gets, deletes, and lists the members", async () => {
    expect(await etcdctl("put", "key", "value")).toBe("OK\n");
    expect(await etcdctl("get", "key")).toBe("key\nvalue\n");
    expect(await etcdctl("put", "key", "other")).toBe("OK\n");
    expect(await etcdctl("get", "key", "--rev=2")).toBe("key\nvalue\n");
    expect(await etcdctl("del", "key")).toBe("1\n");
    expect(await etcdctl("get", "key")).toBe("");
    const members = (await etcdctl("member", "list")).trim().split("\n");
    expect(members.map(line => line.split(", ")[1])).toEqual(["started", "started", "started"]);
    expect((await etcdctl("endpoint", "health")).match(/is healthy/g)).toHaveLength(3);
    expect(await etcdctl("endpoint", "status")).toContain(", true, ");
    // Version 3.4 sends the members' whole URLs as the authority of its requests.
    expect((await etcdctl("endpoint", "status", "--cluster")).match(/^http:/gm)).toHaveLength(3);
  });

  test("compares the members by hashes of their keys", async () => {
    const hashes = async (...words: string[]): Promise<string[]> => {
      const lines = await etcdctl("endpoint", "hashkv", ...words);
      return [...lines.matchAll(/, (\d+)/g)].map(([, hash = ""]) => hash);
    };
    await etcdctl("put", "hashed", "1");
    const read = JSON.parse(await etcdctl("get", "hashed", "-w=json"));
    const revision = `--rev=${read.header.revision}`;
    // A member may not have applied the revision yet.
    const before = await until("all members to have it", () => hashes(revision));
    await etcdctl("put", "hashed", "2");
    expect(await hashes(revision)).toEqual(before);
    expect(before).toEqual(Array.from({ length: 3 }, () => before[0]));
    expect(await hashes()).not.toContain(before[0]);
  });

  test("has leases, transactions and locks", async () => {
    const [, lease = ""] = /^lease (\w+) granted/.exec(await etcdctl("lease", "grant", "60")) ?? [];
    await etcdctl("put", "leased", "1", `--lease=${lease}`);
    expect(await etcdctl("lease", "timetolive", lease, "--keys")).toContain("[leased]");
    expect(await etcdctl("lease", "revoke", lease)).toContain("revoked");
    expect(await etcdctl("get", "leased")).toBe("");
    expect(await etcdctl("lock", "deploy", "--", "echo", "held")).toContain("held\n");
  });

  test("adds members, which run under the names that it prints", async () => {
    const [voter, learner] = (await places("m1", "m2")) as [Place, Place];
    for (const { name, url, peerUrl } of [voter, learner]) {
      const flags = name === "m2" ? ["--learner"] : [];
      const printed = await until("the member to be added", () =>
        etcdctl("member", "add", name, `--peer-urls=${peerUrl}`, ...flags).catch(() => undefined),
      );
      const listed = await etcdctl("member", "list");
      expect(listed).toMatch(new RegExp(`, unstarted, , ${peerUrl}, , true\n`));
      // ETCD_INITIAL_CLUSTER="…" is the flag --initial-cluster=….
      const named = [...printed.matchAll(/^ETCD_(\w+)="(.*)"$/gm)].map(([, flag = "", value]) => [
        flag.toLowerCase().replaceAll("_", "-"),
        value,
      ]);
      expect(Object.fromEntries(named).name).toBe(name);
      const own = named.filter(([flag]) => flag !== "name").map(([flag, it]) => `--${flag}=${it}`);
      const listen = [`--listen-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`];
      const node = cluster.further(name, url, [...own, ...listen]);
      node.start();
      const isLearner = name === "m2";
      await until(`${name} to run`, async () => {
        const now = await etcdctl("member", "list");
        return now.includes(`, started, ${name}, ${peerUrl}, ${url}, ${isLearner}\n`) || undefined;
      });
    }
  });

  test("gets and deletes all of a large range", async () => {
    const [node] = cluster.nodes;
    const writes = Array.from({ length: KEYS / 100 }, (_, write) => {
      const keys = Array.from({ length: 100 }, (_key, at) => `many/${100 * write + at}`);
      return { success: keys.map(key => ({ put: { key, value: "1" } })) };
    });
    const isWritten = async (write: object): Promise<boolean> =>
      (await node?.post("/v1/kv/txn", write))?.status === 200;
    const all = writes.map(write => until("a write", () => isWritten(write), 60_000));
    await Promise.all(all);
    const found = await etcdctl("get", "--prefix", "many/", "--keys-only");
    expect(found.match(/^many/gm)).toHaveLength(KEYS);
    expect(await etcdctl("del", "--prefix", "many/")).toBe(`${KEYS}\n`);
  });
});
