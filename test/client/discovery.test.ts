/** Member discovery: which advertised addresses a client uses, and when it learns them. */
import { rootCertificates } from "node:tls";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connectOver } from "../../clients/typescript/core/client.js";
import { AddressBook } from "../../clients/typescript/core/connection/address-book.js";
import {
  judgeAddress,
  parseAddress,
  parseDiscover,
} from "../../clients/typescript/core/connection/address-rules.js";
import { webSocketUrls } from "../../clients/typescript/core/connection/connect-arguments.js";
import type { Client, ConnectOptions } from "../../clients/typescript/core/index.js";
import { tlsFactsOf } from "../../clients/typescript/node/tls.js";
import { readJson } from "../tidy/repository.js";
import { Cluster, type FakeNode, keepAll } from "./cluster.js";

/** The Python client is tested with the same cases. */
interface Case {
  readonly url: string;
  readonly endpoints?: string;
  readonly discover?: string;
  readonly secret?: boolean;
  readonly certificate?: boolean;
  readonly verified?: boolean;
  readonly skipped?: string;
}

test.each(readJson("test/client/advertised-addresses.json") as Case[])("judges %j", one => {
  const configured = webSocketUrls(one.endpoints ?? "a.example");
  const verdict = judgeAddress(one.url, configured[0] ?? "", {
    configured,
    patterns: parseDiscover(one.discover ?? true) ?? [],
    hasSecret: one.secret === true,
    tls: { hasCertificate: one.certificate === true, identifiesCluster: one.verified === true },
  });
  if (one.skipped === undefined) expect(verdict).toHaveProperty("url");
  else expect(verdict).toEqual(expect.stringContaining(one.skipped));
});

test("the option accepts the usual words, and rejects anything that is not a host", () => {
  expect([" TRUE\r", "1", "off", "", false].map(parseDiscover)).toEqual([[], [], null, null, null]);
  for (const bad of ["*", "10.0.0.0/33", "a.example/8", "http://a", "a:2379", "10.0.*", [], 1])
    expect(() => parseDiscover(bad), String(bad)).toThrow(/^discover.* must be true, false/);
});

test("only a private CA or a server name identifies the cluster, and only with verification", () => {
  const ca = rootCertificates[0] ?? "";
  const settings = [{ ca }, { serverName: "db.example" }, {}, { ca: rootCertificates }];
  const identify = (variables: NodeJS.ProcessEnv) =>
    settings.map(tls => tlsFactsOf(tls, variables).identifiesCluster);
  expect(identify({})).toEqual([true, true, false, false]);
  expect(identify({ NODE_TLS_REJECT_UNAUTHORIZED: "0" })).not.toContain(true);
});

describe("a client that discovers members", () => {
  let cluster: Cluster;
  let client: Client;
  let warnings: string[];
  let members: object[];
  const node = (at: number) => cluster.nodes[at] as FakeNode;
  const member = (at: number, role = "voter") => ({
    id: `id${at}`,
    name: `n${at}`,
    role,
    clientUrls: [`http://node${at}:2379`],
  });
  const connectedTo = () =>
    cluster.nodes.findIndex(one => one.connections.some(({ isOpen }) => isOpen));

  beforeEach(() => {
    cluster = new Cluster(4);
    warnings = [];
    members = [member(0), member(1)];
    cluster.scripts["cluster.status"] = request =>
      request.ok({ clusterId: "c1", state: "ready", members, ...request.connection.node.welcome });
    cluster.scripts["kv.put"] = request => request.ok({ key: "k", revision: 1 });
  });
  afterEach(async () => {
    void client.close();
    await cluster.close();
  });

  async function connect(options: ConnectOptions = {}): Promise<void> {
    const warn = (text: string) => void warnings.push(text);
    // Without any jitter, each listing would coincide with a health check.
    const platform = {
      ...cluster.platform,
      warn,
      below: (bound: number) => (bound > 999 ? 30 : 0),
    };
    client = connectOver(platform, "node0", { discover: true, ...options });
    await cluster.outcome(client.kv.put("k", "v"));
  }

  async function stop(at: number): Promise<void> {
    node(at).isDown = true;
    node(at).connection.cut();
    await cluster.advance(2000);
  }

  test("follows one replacement after another while it is idle", async () => {
    await connect();
    for (const at of [0, 1, 2]) {
      members = [member(at), member(at + 1, "learner")];
      node(at).connection.send({ event: "membersChanged" });
      await cluster.advance(1000);
      await stop(at);
      expect(connectedTo()).toBe(at + 1);
    }
  });

  test("does nothing of the kind unless it is asked to", async () => {
    await connect({ discover: false });
    await stop(0);
    expect([connectedTo(), node(0).of("cluster.status").length]).toEqual([-1, 0]);
  });

  test("reports a skipped address once, and never dials it", async () => {
    await connect({ token: "secret" });
    await cluster.advance(100_000);
    await stop(0);
    expect(node(1).connections).toEqual([]);
    expect(warnings).toEqual([expect.stringMatching(/"http:..node1:2379" of member n1: cred/)]);
  });

  test("keeps working if it may not list the members", async () => {
    cluster.scripts["cluster.status"] = request => request.fail("PERMISSION_DENIED");
    await connect();
    await cluster.advance(100_000);
    await cluster.outcome(client.kv.put("k", "v"));
    expect(warnings).toEqual([expect.stringContaining("cannot discover the members")]);
  });

  test("returns to a configured endpoint that is no longer a member", async () => {
    members = [member(1)];
    await connect();
    await stop(0);
    node(0).isDown = false;
    await stop(1);
    expect(connectedTo()).toBe(0);
  });

  test("leaves an isolated node, and does not believe its members", async () => {
    await connect();
    node(0).welcome = { state: "no-quorum", members: [member(0)] };
    node(0).isServing = false;
    await cluster.advance(40_000);
    expect(connectedTo()).toBe(1);
  });

  test("keeps its lock when another cluster answers at a member's address", async () => {
    members = [member(0), member(1), member(2)];
    node(1).welcome = { clusterId: "other" };
    cluster.scripts["lease.keepalive"] = request => {
      const leases = [{ lease: "a1", ended: { reason: "expired" } }];
      if (request.connection.node !== node(1)) keepAll(request);
      else request.ok({ leases, stamp: request.params.stamp });
    };
    await connect();
    const held = await cluster.outcome(client.lock("a").acquire());
    await stop(0);
    expect([node(1).hellos.length, connectedTo(), held.signal.aborted]).toEqual([1, 2, false]);
  });

  test("follows a standby that has taken over under a new cluster ID", async () => {
    members = [member(0), member(1, "learner")];
    await connect();
    node(1).welcome = { clusterId: "taken over", nodeId: "id1" };
    await stop(0);
    expect(connectedTo()).toBe(1);
  });

  test("accepts a restored cluster after 30 s, and only at a configured endpoint", async () => {
    await connect();
    for (const one of cluster.nodes) one.welcome = { clusterId: "restored" };
    await stop(0);
    node(0).isDown = false;
    await cluster.advance(25_000);
    expect(connectedTo()).toBe(-1);
    node(0).isDown = true;
    await cluster.advance(10_000);
    expect(connectedTo()).toBe(-1);
    node(0).isDown = false;
    await cluster.advance(5000);
    expect(connectedTo()).toBe(0);
  });
});

describe("the address book", () => {
  const voters = (...hosts: string[]) =>
    hosts
      .flatMap(host => parseAddress(host) ?? [])
      .map(address => ({ address, isVoter: true, id: address.url }));
  const bookOf = (endpoints: string, random = 0) => {
    const platform = { ...new Cluster().platform, below: (bound: number) => random % bound };
    return new AddressBook(platform, webSocketUrls(endpoints));
  };

  test("spreads the clients of one endpoint over all voters", () => {
    const homes = [0, 1, 2].map(random => {
      const book = bookOf("a", random);
      book.learn("c", voters("a", "b", "c"), 0);
      return book.home;
    });
    expect(homes).toEqual([0, 1, 2]);
  });

  test("prefers a load balancer to the members, and the members to former members", () => {
    const balanced = bookOf("balancer");
    balanced.learn("c", voters("a", "b"), 0);
    expect([balanced.home, balanced.orderAfter(0)]).toEqual([0, [0, 1, 2]]);
    const direct = bookOf("a,b");
    direct.learn("c", voters("A", "c"), 0);
    expect(direct.orderAfter(0)).toEqual([2, 0, 1]);
  });
});
