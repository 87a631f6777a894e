/** A standby with real processes: clients avoid it, operators inspect it, and it takes over. */
import { join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { endAll, holdfast } from "./cli/holdfast.js";
import type { Node } from "./harness/cluster.js";
import { endedAsRemoved, Operator, type Place, places } from "./harness/members.js";

let operator: Operator;
let place: Place;
let far: Node;
let flags: readonly string[];
let added: string;
const clients: Client[] = [];

beforeAll(async () => {
  [place] = (await places("far")) as [Place];
  operator = await Operator.at(3, [place]);
  const urls = ["--peer-urls", place.peerUrl, "--client-urls", place.url];
  added = await operator.done("member", "add", "far", "--standby", ...urls);
  flags = /holdfast serve --name far (.*)/.exec(added)?.[1]?.split(" ") ?? [];
  far = operator.cluster.further("far", place.url, flags);
  far.start();
  await operator.cluster.until("the standby to follow", async () => {
    const { body } = await far.post("/v1/cluster/members", {});
    return JSON.stringify(body).includes(place.url) && (await fetch(`${far.url}/health`)).ok;
  });
});
afterAll(async () => {
  endAll();
  await Promise.all(clients.map(client => client.close()));
  await operator.cluster.close();
});

function client(endpoints: readonly string[], options: Parameters<typeof connect>[1]): Client {
  const opened = connect(endpoints, { quiet: true, timeoutMs: 60_000, ...options });
  clients.push(opened);
  return opened;
}

test("the commands show the standby, and do not advise a promotion", async () => {
  expect(added).toContain("added far as a standby");
  expect(added).not.toMatch(/promot|voter/);
  expect(await operator.done("status")).toMatch(/^far +\S+ +standby /m);
  expect(await operator.listed()).toContainEqual(
    expect.objectContaining({ name: "far", role: "learner", standby: true }),
  );
});

test("load balancers, etcd's clients and client libraries stay away", async () => {
  expect(await far.ready()).toBe(false);
  const voter = await operator.cluster.leader();
  const { body } = await voter.post("/v3/cluster/member/list", {});
  const listed = [JSON.stringify(body)];
  for (const path of ["/v2/members", "/v2/machines"])
    listed.push(await (await fetch(voter.url + path)).text());
  for (const text of listed) {
    expect(text).toContain(voter.url);
    expect(text).not.toContain(far.url);
  }
  const hf = client([far.url], { timeoutMs: 2_000 });
  await expect(hf.kv.put("a", "b")).rejects.toThrow(/is a standby/);
});

test("operators can inspect the standby and save its state", async () => {
  const file = join(operator.cluster.directory, "backup");
  for (const args of [["status"], ["why"], ["backup", "save", "--local", file]])
    expect(await holdfast(args, { endpoints: far.url }), args[0]).toMatchObject({ code: 0 });
  const metrics = async ({ url }: Node) => (await fetch(`${url}/metrics`)).text();
  expect(await metrics(far)).toContain("holdfast_is_standby 1");
  const ofLeader = await metrics(await operator.cluster.leader());
  expect(ofLeader).toContain('holdfast_standby_connected{member="far"} 1');
  expect(ofLeader).toContain('holdfast_standby_lag_seconds{member="far"} 0');
});

test("running clients move to the standby only when it takes over", async () => {
  const { cluster } = operator;
  const voters = cluster.others(far);
  const listing = client(operator.endpoints, { preferredEndpoints: [far.url] });
  const following = client([voters[0]?.url ?? ""], { discover: true });
  for (const hf of [listing, following]) expect((await hf.cluster.status()).name).not.toBe("far");
  const before = await listing.lock("report").acquire();
  await following.kv.put("last", "write");
  await before.release();
  // This read is linearizable, so the standby has stored all earlier writes when it returns.
  await cluster.until("the release", async () => {
    const { body } = await far.post("/v1/lock/inspect", { name: "report" });
    return (body.holders as unknown[]).length === 0;
  });

  await Promise.all(voters.map(node => node.kill()));
  const waiting = listing.lock("report").acquire();
  await far.stop();
  const forced = [...flags, "--force-new-cluster", "--quiet-time", "1s"];
  const heir = cluster.further("far", place.url, forced);
  heir.start();

  expect((await waiting).token).toBeGreaterThan(before.token);
  expect((await following.kv.get("last"))?.value).toBe("write");
  const { members } = await following.cluster.members();
  expect(members.map(({ name, role, standby }) => [name, role, standby])).toEqual([
    ["far", "voter", undefined],
  ]);
  expect(await heir.ready()).toBe(true);

  const old = voters[0] as Node;
  old.start();
  await endedAsRemoved(old);
});
