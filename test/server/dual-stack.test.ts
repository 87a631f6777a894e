/**
 * The address 0.0.0.0 stands for both IP versions. Tests may bind only loopback addresses, so
 * `listen` is intercepted, and each wildcard is replaced by a loopback address of the same family.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type ListenOptions, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../clients/typescript/node/index.js";
import { freePorts } from "../e2e/harness/ports.js";
import { nodeWith } from "../tls/node-with-tls.js";

/** An IPv6 socket on this address accepts IPv4 clients, as a socket on `::` does. */
const MAPPED = "::ffff:127.0.0.1";

/** Returns the host that was last requested for each port. */
function interceptWildcards(hasIpv6: boolean): Map<number | undefined, string | undefined> {
  const requested = new Map<number | undefined, string | undefined>();
  const listen = Server.prototype.listen as (options: ListenOptions, done?: () => void) => Server;
  function intercepted(this: Server, options: ListenOptions, done?: () => void): Server {
    const { host, port } = options;
    if (host !== "::" && host !== "0.0.0.0") return listen.call(this, options, done);
    requested.set(port, host);
    if (host === "0.0.0.0") return listen.call(this, { ...options, host: "127.0.0.1" }, done);
    if (hasIpv6) return listen.call(this, { ...options, host: MAPPED }, done);
    const error = Object.assign(new Error("no IPv6"), { code: "EAFNOSUPPORT", syscall: "listen" });
    process.nextTick(() => this.emit("error", error));
    return this;
  }
  const spy = vi.spyOn(Server.prototype, "listen").mockImplementation(intercepted as never);
  onTestFinished(() => spy.mockRestore());
  return requested;
}

/** Starts a node on 0.0.0.0, which never has a quorum. `more` returns further client URLs. */
async function startOnWildcards(more: (port: number) => string = () => "") {
  const [client = 0, peer = 0, metrics = 0, absent] = await freePorts(4);
  const flags = {
    name: "a",
    insecure: true,
    listenClientUrls: `http://0.0.0.0:${client},${more(client)}`,
    listenPeerUrls: `http://0.0.0.0:${peer}`,
    listenMetricsUrls: `http://0.0.0.0:${metrics}`,
    initialCluster: `a=http://127.0.0.1:${peer},b=http://127.0.0.1:${absent}`,
  };
  const node = await nodeWith(flags, "http");
  onTestFinished(() => node.stop());
  return [client, peer, metrics];
}

test.each([
  ["with", "::"],
  ["without", "0.0.0.0"],
])("on a machine %s IPv6, the client, peer and metrics ports bind %s", async (_, host) => {
  const requested = interceptWildcards(host === "::");
  const ports = await startOnWildcards();
  expect(ports.map(port => requested.get(port))).toEqual([host, host, host]);
  expect((await fetch(`http://127.0.0.1:${ports[0]}/livez`)).status).toBe(200);
});

// Only Linux has the address 127.0.0.2 by default.
test.runIf(process.platform === "linux")(
  "0.0.0.0 leaves IPv6 to another listener with the same port",
  async () => {
    const requested = interceptWildcards(true);
    const ports = await startOnWildcards(port => `http://[::ffff:127.0.0.2]:${port}`);
    expect(ports.map(port => requested.get(port))).toEqual(["0.0.0.0", "::", "::"]);
  },
);

test("the audit log shows an IPv4 client of such a listener by its IPv4 address", async () => {
  interceptWildcards(true);
  const [port] = await freePorts(1);
  const directory = mkdtempSync(join(tmpdir(), "holdfast-audit-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const auditLog = join(directory, "audit.log");
  const listenClientUrls = `http://0.0.0.0:${port}`;
  const node = await nodeWith({ insecure: true, listenClientUrls, auditLog }, "http");
  const client = connect(`http://127.0.0.1:${port}`);
  await client.call("role.add", { role: "a" }).finally(() => client.close().then(node.stop));
  expect(readFileSync(auditLog, "utf8")).toContain('"address":"127.0.0.1"');
});
