/** The comparison of the clusters behind the endpoints, against scripted `/version` responses. */
import dns from "node:dns/promises";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { differentClusters } from "../../src/cli/diagnosis/different-clusters.js";
import { unusedEndpoint } from "../e2e/cli/unused-endpoint.js";
import { Authority } from "../tls/authority.js";

const [A, B] = ["00000000000000aa", "00000000000000bb"];

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

async function serve(listener: RequestListener, host = "127.0.0.1", port = 0): Promise<string> {
  const server = createServer(listener).listen(port, host);
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  return `http://${host}:${(server.address() as AddressInfo).port}`;
}

const version =
  (clusterId: string, name: string, instance = name): RequestListener =>
  (_request, response) =>
    response.end(JSON.stringify({ clusterId, nodeId: name, name, instance }));

test("the warning lists the nodes of each cluster, and no request has credentials", async () => {
  vi.stubEnv("HOLDFAST_AUTH_TOKEN", "secret");
  const other = vi.fn(version(B, "n2"));
  const urls = [await serve(version(A, "n1")), await serve(other), await serve(version(A, "n3"))];
  expect(await differentClusters(`${urls.join(", ")},${urls[0]}/`)).toContain(
    `2 different clusters, whose locks do not exclude each other: ${A} (n1 at ${urls[0]}, n3 at ${urls[2]}), ${B} (n2 at ${urls[1]}).`,
  );
  expect(other.mock.calls[0]?.[0].headers).not.toHaveProperty("authorization");
});

test("two processes with the same IDs are two clusters, but one process under two names is not", async () => {
  const node = (name: string, instance: string) => serve(version(A, name, instance));
  const [first, second] = [await node("default", "1"), await node("default", "2")];
  expect(await differentClusters(`${first},${second}`)).toContain(
    `${A} (default at ${first}), ${A} #2 (default at ${second}).`,
  );
  const same = [first, await node("default", "1"), await node("n2", "3")];
  expect(await differentClusters(same.join())).toBeNull();
});

test("nodes with a private CA and client certificates are compared", async () => {
  const authority = new Authority();
  onTestFinished(() => rmSync(authority.directory, { recursive: true }));
  const { cert, key, certFile, keyFile } = authority.issue("node");
  vi.stubEnv("HOLDFAST_CACERT", authority.caFile);
  vi.stubEnv("HOLDFAST_CERT", certFile);
  vi.stubEnv("HOLDFAST_KEY", keyFile);
  const endpoints = [A, B].map(async id => {
    const options = { cert, key, ca: authority.ca, requestCert: true };
    const server = createSecureServer(options, version(id, "n1")).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  expect(await differentClusters((await Promise.all(endpoints)).join())).toContain("2 different");
});

test("members, aliases, a starting node, a stopped node and other servers are no difference", async () => {
  const first = await serve(version(A, "n1"));
  const urls = [
    first,
    first.replace("http://", ""),
    await serve(version(A, "n2")),
    await serve(version("0".repeat(16), "n4")),
    await unusedEndpoint(),
    await serve((_request, response) => response.writeHead(502).end("<html>")),
    await serve((_request, response) => response.end('{"etcdserver":"3.5.0"}')),
    await serve((_request, response) => response.end("null")),
    await serve(request => request.socket.destroy()),
    "http://a|b",
  ];
  expect(await differentClusters(urls.join())).toBeNull();
});

test.runIf(process.platform === "linux")("every address of a name is asked", async () => {
  const { port } = new URL(await serve(version(A, "n1")));
  await serve(version(B, "n2"), "127.0.0.2", Number(port));
  const addresses = ["127.0.0.1", "127.0.0.2"].map(address => ({ address, family: 4 }));
  vi.spyOn(dns, "lookup").mockResolvedValue(addresses as never);
  expect(await differentClusters(`nodes.test:${port}`)).toContain(
    `${B} (n2 at http://nodes.test:${port} via 127.0.0.2)`,
  );
});

test("silent endpoints and a hanging lookup share one second, and hide no difference", async () => {
  vi.spyOn(dns, "lookup").mockReturnValueOnce(new Promise<never>(() => {}));
  const timeout = vi.spyOn(AbortSignal, "timeout");
  const urls = [
    "hangs.test",
    await serve(() => {}),
    await serve((_request, response) => response.write("{")),
    await serve(version(A, "n1")),
    await serve(version(B, "n2")),
  ];
  expect(await differentClusters(urls.join())).toContain("2 different clusters");
  expect(timeout.mock.calls).toEqual([[1_000]]);
});
