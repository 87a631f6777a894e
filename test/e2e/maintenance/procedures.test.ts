/** The routine procedures of docs/operating, under busy programs. See README.md. */
import { join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import type { Release } from "../../../scripts/release/history.js";
import { RELEASES, TOO_OLD_RELEASE } from "../../../scripts/test/peer-releases.js";
import { programsOf } from "../../compat/released.js";
import { holdfast } from "../cli/holdfast.js";
import { endedAsRemoved } from "../harness/members.js";
import { buildReleasedWorkers } from "../mixes/build.js";
import { type Installation, installations, TIMEOUT_MS } from "./installation.js";
import { bearer, type Caller } from "./secured-cluster.js";

vi.setConfig({ testTimeout: TIMEOUT_MS });
const install = installations();

/** An expiring credential must outlast the fleet's start on a busy machine. */
const LIFETIME_MS = 90_000;

const withPassword = (password: string): Caller => ({
  authorization: `Basic ${btoa(`app:${password}`)}`,
});

const setPassword = ({ site }: Installation, password: string) =>
  site.run(["user", "password", "app"], { input: password });

/** Restarts one node at a time, the leader last. */
async function restartNodes({ site, fleet }: Installation, server?: string): Promise<void> {
  for (const node of await site.leaderLast()) {
    expect(await node.stop()).toBe(0);
    await fleet.keepsWorking();
    await site.startNode(node, server);
    await fleet.keepsWorking();
  }
}

test("programs change to the token in their file when their token expires", async () => {
  const app = await install();
  const expiring = await app.giveToken(`${LIFETIME_MS}ms`);
  await app.startFleet();
  await app.giveToken();
  await app.site.respondsWith(200, bearer(expiring.token));
  await app.site.respondsWith(401, bearer(expiring.token));
  await app.fleet.finish();
});

test("a new password does not affect the user's programs that have a token", async () => {
  const app = await install();
  await setPassword(app, "the old password");
  await app.giveToken();
  await app.startFleet();
  await app.site.respondsWith(200, withPassword("the old password"));
  await setPassword(app, "the new password");
  await app.site.respondsWith(200, withPassword("the new password"));
  await app.site.respondsWith(401, withPassword("the old password"));
  await app.fleet.finish();
});

test("programs with the old password fail without hanging until they are restarted", async () => {
  const app = await install();
  const login = (password: string) => ({ HOLDFAST_USER: "app", HOLDFAST_PASSWORD: password });
  await setPassword(app, "the old password");
  await app.startFleet(login("the old password"));
  await setPassword(app, "the new password");
  await app.fleet.isLockedOut();
  await app.fleet.kill();
  const leases = async () => (await app.site.call<{ leases: unknown[] }>("lease.list")).leases;
  await expect.poll(leases, { interval: 500, timeout: 120_000 }).toEqual([]);
  // The attempts with the old password delay further logins from the same address.
  await app.site.respondsWith(200, withPassword("the new password"));
  await app.startFleet(login("the new password"));
  await app.fleet.finish();
});

test("changing and replacing a role keeps the permissions that remain", async () => {
  const app = await install();
  const { site } = app;
  const caller = bearer((await app.giveToken()).token);
  await app.startFleet();

  await site.respondsWith(403, caller, { prefix: "reports/" });
  await site.run(["role", "grant", "worker", "read,write", "reports/", "--prefix"]);
  await site.respondsWith(200, caller, { prefix: "reports/" });
  await site.run(["role", "grant", "worker", "read,write,configure", "mails/", "--prefix"]);
  await site.run(["role", "revoke", "worker", "reports/", "--prefix"]);
  await site.respondsWith(403, caller, { prefix: "reports/" });
  await app.fleet.keepsWorking();

  await app.addRole("successor");
  await site.run(["user", "grant", "app", "successor"]);
  await site.run(["user", "revoke", "app", "worker"]);
  await site.run(["role", "remove", "worker"]);
  expect(await site.call("user.get", { user: "app" })).toMatchObject({ roles: ["successor"] });
  await app.fleet.finish();
});

test("renewed certificates take over without a restart", async () => {
  const app = await install();
  const { site } = app;
  const { certificates } = site;
  // These programs log in with their certificate.
  certificates.issue("client", "app", LIFETIME_MS);
  const old = certificates.read("client", "app");
  await app.startFleet(site.environment("app"));

  certificates.issue("client", "app");
  site.issueCertificates();
  await site.respondsWith(200, old);
  await site.servesCurrentCertificates();
  await site.reconnectMembers();
  await app.fleet.keepsWorking();
  await site.respondsWith(401, old);
  await app.fleet.finish();
});

test("the CAs of the servers, the members and the clients are replaced", async () => {
  const app = await install();
  const { site } = app;
  const { certificates } = site;
  await app.giveToken();
  await app.startFleet();
  const old = certificates.read("client", "host");

  await site.changeTrust(() => certificates.addAuthorities());
  await app.restartFleet();

  for (const name of ["host", "operator"]) certificates.issue("client", name);
  site.issueCertificates();
  await site.servesCurrentCertificates();
  await site.respondsWith(200, old);
  await app.fleet.keepsWorking();

  await site.changeTrust(() => certificates.removeOldAuthorities());
  await site.respondsWith(401, old);
  await site.reconnectMembers();
  await app.fleet.finish();
});

test("every member is replaced, the leader last", async () => {
  const app = await install();
  const { site } = app;
  // The programs have the new addresses from their start, because Go and Java lack discovery.
  const machines = await site.addMachines("n4", "n5", "n6");
  await app.giveToken();
  await app.startFleet();
  for (const [at, old] of (await site.leaderLast()).entries()) {
    const machine = machines[at]!;
    const { name, url, peerUrl } = machine;
    await site.run(["member", "add", name, `--peer-urls=${peerUrl}`, `--client-urls=${url}`]);
    const members = site.machines.filter(
      one => one === machine || site.nodes.some(node => node.name === one.name),
    );
    site.plan(machine, members).start(site.server, ["--initial-cluster-state=existing"]);
    await site.run(["member", "promote", name, `--replacing=${old.name}`, "--wait=5m"]);
    await endedAsRemoved(old);
    await app.fleet.keepsWorking();
  }
  const listed = await site.run<{ name: string; role: string }[]>(["member", "list"]);
  const members = listed.map(({ name, role }) => `${name} ${role}`);
  expect(members.sort()).toEqual(["n4 voter", "n5 voter", "n6 voter"]);
  await app.fleet.finish();
});

test("the nodes are restarted one at a time", async () => {
  const app = await install();
  const term = async () => (await app.site.call<{ term: number }>("cluster.status")).term;
  await app.giveToken();
  await app.startFleet();
  const termBefore = await term();
  await restartNodes(app);
  expect(await term()).toBeGreaterThan(termBefore);
  await app.fleet.finish();
});

test("each node saves a backup with every acknowledged write", async () => {
  const app = await install();
  const { site } = app;
  await app.giveToken();
  await app.startFleet();
  for (const node of site.nodes) {
    const file = join(site.cluster.directory, `${node.name}.backup`);
    type Revision = { revision: number };
    const written = await site.call<Revision>("kv.put", { key: "marker", value: node.name });
    await site.run(["backup", "save", file], { on: node });
    const { code, out, err } = await holdfast(["backup", "verify", file, "--json"]);
    expect(code, err).toBe(0);
    expect((JSON.parse(out) as Revision).revision).toBeGreaterThanOrEqual(written.revision);
    await app.fleet.keepsWorking();
  }
  await app.fleet.finish();
});

const [CURRENT, PREVIOUS] = RELEASES as [Release, Release];

/** Starts a cluster of the previous release, which has kept the format of `creator`. */
async function installPrevious(start: typeof install, creator: Release): Promise<Installation> {
  const app = await start((await programsOf(creator)).server);
  const { server } = await programsOf(PREVIOUS);
  const { nodes } = app.site;
  await Promise.all(nodes.map(node => node.stop()));
  await Promise.all(nodes.map(node => app.site.startNode(node, server)));
  expect(await app.site.run(["upgrade", "status"])).toMatchObject({ format: creator.format });
  return app;
}

test("on format 11, a token is rotated with a restart of the programs", async () => {
  // Format 11 is the last format that stores the rejection of a revoked token.
  const app = await installPrevious(install, RELEASES.find(({ format }) => format === 11)!);
  const old = await app.giveToken();
  await app.startFleet();

  await app.giveToken();
  await app.restartFleet();
  await app.revoke(old);
  await app.fleet.finish();
});

describe("programs with the previous release's client libraries", () => {
  const installReleased = installations(folder => buildReleasedWorkers(PREVIOUS, folder));

  test.each([PREVIOUS, TOO_OLD_RELEASE!])(
    "keep running through an upgrade from format $format, a rollback and finalizing",
    async creator => {
      const app = await installPrevious(installReleased, creator);
      const upgradeStatus = () => app.site.run(["upgrade", "status"]);
      await app.giveToken();
      await app.startFleet();
      for (const server of [undefined, (await programsOf(PREVIOUS)).server, undefined]) {
        await restartNodes(app, server);
        expect(await upgradeStatus()).toMatchObject({ format: PREVIOUS.format });
      }

      await app.site.run(["upgrade", "finalize", "--yes"]);
      expect(await upgradeStatus()).toMatchObject({ format: CURRENT.format });
      await app.fleet.keepsWorking();
      // A client compares the cluster's ID only when it connects again.
      await restartNodes(app);
      await app.fleet.finish();
    },
  );
});
