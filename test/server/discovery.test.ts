/** How the first members of a cluster find each other, and the messages when they do not. */
import { Resolver } from "node:dns/promises";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join as pathOf } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { discovered } from "../../src/server/discovery/index.js";
import { type Joining, join, registrationOf } from "../../src/server/discovery/join.js";
import type { Registration, Registry } from "../../src/server/discovery/registry.js";
import type { Flags } from "../../src/server/flag-values.js";
import { until } from "../e2e/harness/until.js";
import { DnsServer } from "./dns-server.js";

class MemoryRegistry implements Registry {
  readonly name = "http://registry/token";
  readonly all: Registration[] = [];
  readonly #size: number;
  /** So many requests fail from now on. */
  fails = 0;

  constructor(size: number) {
    this.#size = size;
  }

  async size(): Promise<number> {
    if (this.fails-- > 0) throw new Error(`${this.name} does not answer: ECONNREFUSED`);
    return this.#size;
  }
  async registrations(): Promise<readonly Registration[]> {
    return [...this.all];
  }
  async register(registration: Registration): Promise<void> {
    if (this.all.every(({ id }) => id !== registration.id)) this.all.push(registration);
  }
}

const node = (name: string, port: number) => registrationOf(name, [`http://127.0.0.1:${port}`]);

/** No time passes: others get their turn. */
const at = (notes: string[] = []): Joining => ({
  wait: () => new Promise(resolve => setImmediate(resolve)),
  note: (level, message) => notes.push(`${level}: ${message}`),
});

const said = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "no error",
    (error: Error) => `${error.name}: ${error.message}`,
  );

describe("a registry", () => {
  test("three nodes get the same members, in the order in which they came", async () => {
    const registry = new MemoryRegistry(3);
    const notes: string[] = [];
    const nodes = [node("n2", 2), node("n1", 1), node("n3", 3)];
    const [first, ...others] = nodes.map(one => () => join(registry, one, at(notes)));
    const joining = first?.();
    await until("the first to say that it waits", () => notes.length > 0);
    const found = await Promise.all([joining, ...others.map(one => one())]);
    expect(new Set(found).size).toBe(1);
    expect(found[0]).toBe(registry.all.map(({ text }) => text).join(","));
    expect(notes[0]).toBe("info: waiting for 2 more members at http://registry/token; so far: n2");
    // A node that is started again registers nothing new.
    expect(await join(registry, nodes[0] as Registration, at())).toBe(found[0]);
  });

  test("a late node gets the names of the members", async () => {
    const registry = new MemoryRegistry(1);
    await join(registry, node("n1", 1), at());
    expect(await said(join(registry, node("n2", 2), at()))).toMatch(
      /^ConfigurationError: the cluster of 1 .* is already complete with n1\. Add this node/,
    );
  });

  test("of four that register for three at once, the last is refused", async () => {
    const registry = new MemoryRegistry(3);
    const nodes = [1, 2, 3, 4].map(port => node(`n${port}`, port));
    const found = await Promise.all(nodes.map(one => said(join(registry, one, at()))));
    expect(found.filter(text => text === "no error")).toHaveLength(3);
    expect(found.filter(text => text.includes("is already complete with"))).toHaveLength(1);
  });

  test("two nodes with one name, or one address, get a message that names the cause", async () => {
    const registry = new MemoryRegistry(3);
    await registry.register(node("n1", 1));
    for (const other of [node("n1", 2), node("n2", 1)])
      expect(await said(join(registry, other, at()))).toMatch(
        /another node has registered .* as n1=http:\/\/127.0.0.1:1, which conflicts with .* a unique --name/,
      );
    expect(registry.all).toHaveLength(1);
  });

  test("a service that is down is asked again, and the log says why", async () => {
    const registry = new MemoryRegistry(1);
    registry.fails = 2;
    const notes: string[] = [];
    await join(registry, node("n1", 1), at(notes));
    expect(notes).toEqual([
      "warn: discovery: http://registry/token does not answer: ECONNREFUSED. Retrying in 1 s",
      "warn: discovery: http://registry/token does not answer: ECONNREFUSED. Retrying in 2 s",
    ]);
  });
});

describe("a URL that is no cluster's", () => {
  let server: Server;
  let url: string;
  beforeAll(async () => {
    server = createServer((request, response) => {
      const isUnknown = request.url?.startsWith("/unknown") === true;
      response.writeHead(isUnknown ? 404 : 200);
      response.end(isUnknown ? '{"errorCode":100,"message":"Key not found"}' : "<html>");
    });
    await new Promise<void>(resolve => server.listen(0, "127.0.0.1", resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  afterAll(() => new Promise(resolve => server.close(resolve)));

  test.each([
    ["unknown", /unknown was not found; .*\/new\?size=3/],
    ["page", /page returned HTTP 200\. Get a URL/],
  ])("%s", async (path, message) => {
    expect(await said(discovered({ discovery: `${url}/${path}` }, at()))).toMatch(message);
  });
});

describe("DNS", () => {
  let dns: DnsServer;
  const resolver = new Resolver();
  const directory = mkdtempSync(pathOf(tmpdir(), "holdfast-discovery-"));
  beforeAll(async () => {
    const hosts = ["n1", "n2", "n3"].map(name => ({ host: `${name}.jobs.test`, port: 2380 }));
    dns = await DnsServer.start({
      "_etcd-server._tcp.jobs.test": hosts,
      "_etcd-server-ssl-eu._tcp.jobs.test": hosts.slice(0, 1),
      "_etcd-server._tcp.twice.test": [
        { host: "a.x.test", port: 1 },
        { host: "a.y.test", port: 1 },
      ],
    });
    resolver.setServers([dns.address]);
  });
  afterAll(async () => {
    await dns.close();
    rmSync(directory, { recursive: true, force: true });
  });

  const ask = (flags: Flags) =>
    discovered({ dataDir: pathOf(directory, flags.name ?? "default"), ...flags }, { resolver });

  test("members are called after their hosts, and found once", async () => {
    const found = await ask({ name: "n2", discoverySrv: "jobs.test" });
    const members = ["n1", "n2", "n3"].map(name => `${name}=http://${name}.jobs.test:2380`);
    expect(found).toMatchObject({
      initialCluster: members.join(","),
      initialAdvertisePeerUrls: "http://n2.jobs.test:2380",
    });
    // Kept: the next start asks nobody.
    expect(await ask({ name: "n2", discoverySrv: "gone.test" })).toEqual(found);
    const eu = await ask({ name: "n1", discoverySrv: "jobs.test", discoverySrvName: "eu" });
    expect(eu.initialCluster).toBe(members[0]);
  });

  test("members that a crash has left unreadable are found again", async () => {
    const found = await ask({ name: "n3", discoverySrv: "jobs.test" });
    writeFileSync(pathOf(directory, "n3", "discovered"), "");
    expect(await ask({ name: "n3", discoverySrv: "jobs.test" })).toEqual(found);
  });

  test("a name server that is away is asked again", async () => {
    const notes: string[] = [];
    let isAway = true;
    const late = {
      resolveSrv: (name: string) =>
        isAway ? Promise.reject(new Error("querySrv ECONNREFUSED")) : resolver.resolveSrv(name),
    };
    const { wait, note } = at(notes);
    const again = async (): Promise<void> => {
      isAway = false;
      await wait(0);
    };
    const flags = { name: "n1", dataDir: pathOf(directory, "late"), discoverySrv: "jobs.test" };
    const found = await discovered(flags, { resolver: late, wait: again, note });
    expect(found.initialCluster).toContain("n2=http://n2.jobs.test:2380");
    expect(notes.join()).toMatch(
      /^warn: discovery: _etcd.* cannot be looked up: .* Retrying in 1 s$/,
    );
  });

  test("what is missing is named", async () => {
    expect(await said(ask({ name: "n9", discoverySrv: "jobs.test" }))).toMatch(
      /--discovery-srv: DNS lists n1=.*, but this member is --name n9/,
    );
    expect(await said(ask({ discoverySrv: "none.test" }))).toMatch(
      /found no SRV records for _etcd-server-ssl\._tcp\.none\.test or _etcd-server\._tcp\.none\.test/,
    );
    expect(await said(ask({ discoverySrv: "twice.test" }))).toMatch(/two host names begin with a/);
  });
});

test.each<[Flags, RegExp]>([
  [{ discovery: "http://a/b", initialCluster: "a=http://b:1" }, /--discovery: .*--initial-cluster/],
  [{ discovery: "http://a/b", discoverySrv: "c" }, /--discovery: .*--discovery-srv/],
  [{ discovery: "a" }, /--discovery: "a" is not an http/],
  [{ discoveryToken: "t" }, /--discovery-token: needs --discovery-endpoints/],
  [{ discoveryEndpoints: "http://a" }, /--discovery-endpoints: needs --discovery-token/],
])("flags that contradict each other: %o", async (flags, message) => {
  expect(await said(discovered(flags))).toMatch(message);
});
