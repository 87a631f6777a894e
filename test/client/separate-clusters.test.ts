/** A name whose addresses belong to separate clusters. The conformance scenarios cover the rest. */
import dns from "node:dns";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import { decodeFrame, encodeFrame } from "../../clients/typescript/core/protocol/codec.js";
import { connect } from "../../clients/typescript/node/index.js";

afterEach(() => vi.restoreAllMocks());

/** Starts a node that advertises the name `all.test`, and returns its port. */
async function startNode(host: string, port: number, clusterId: string): Promise<number> {
  const server = new WebSocketServer({ host, port });
  onTestFinished(() => server.close());
  await once(server, "listening");
  const bound = (server.address() as AddressInfo).port;
  const linkedUrls = [`http://all.test:${bound}`];
  const welcome = { clusterId, leader: "1", serving: true, paceMs: 60_000, leases: [], linkedUrls };
  server.on("connection", socket =>
    socket.on("message", (frame: Buffer) => {
      const messages = decodeFrame(frame) as { readonly id?: number }[];
      const ok = { key: "a", revision: 1, created: true };
      socket.send(encodeFrame(messages.map(({ id }) => (id ? { id, ok } : { welcome }))));
    }),
  );
  return bound;
}

function resolveTo(...addresses: string[]): void {
  const found = addresses.map(address => ({ address, family: address.includes(":") ? 6 : 4 }));
  const lookup = (_name: string, _options: unknown, done: (...all: unknown[]) => void) =>
    setImmediate(done, null, found);
  vi.spyOn(dns, "lookup").mockImplementation(lookup as never);
}

async function firstWrite(...endpoints: string[]): Promise<unknown> {
  const client = connect({ endpoints, preferredEndpoints: endpoints.slice(0, 1), quiet: true });
  onTestFinished(() => client.close());
  await client.call("cluster.status", {});
  return client.kv.put("a", "1");
}

test("the other addresses of the connected name are asked, although the node advertises it", async () => {
  const port = await startNode("127.0.0.1", 0, "c1");
  await startNode("127.0.0.2", port, "c2");
  resolveTo("127.0.0.1", "127.0.0.2");
  const nodes = (n: number) => `c${n} (http://all.test:${port} via 127.0.0.${n})`;
  await expect(firstWrite(`all.test:${port}`)).rejects.toThrow(`${nodes(1)}, ${nodes(2)};`);
});

test("every address of another name is asked", async () => {
  const port = await startNode("127.0.0.1", 0, "c1");
  await startNode("127.0.0.2", port, "c2");
  resolveTo("127.0.0.1", "127.0.0.3", "127.0.0.2");
  await expect(firstWrite(`127.0.0.1:${port}`, `other.test:${port}`)).rejects.toThrow(
    `c2 (http://other.test:${port} via 127.0.0.2)`,
  );
});

test("a name with one address of each family needs no second lookup or connection", async () => {
  const port = await startNode("127.0.0.1", 0, "c1");
  resolveTo("127.0.0.1", "::1");
  await firstWrite(`all.test:${port}`);
  expect(dns.lookup).toHaveBeenCalledOnce();
});
