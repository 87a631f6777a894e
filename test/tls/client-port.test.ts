/**
 * TLS on the client port: which clients are accepted by each protocol, and which errors the others
 * get.
 */
import { once } from "node:events";
import { connect as connectHttp2, type SecureClientSessionOptions } from "node:http2";
import { type RequestOptions, request } from "node:https";
import { connect as connectTcp } from "node:net";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import { type ConnectOptions, connect } from "../../clients/typescript/node/index.js";
import { frame } from "../../src/etcd/grpc/frames.js";
import { Authority, type Issued } from "./authority.js";
import { nodeWith, type TestNode } from "./node-with-tls.js";

const authority = new Authority();
const foreign = new Authority("another CA");
const server = authority.issue("n1");
const client = authority.issue("alice");
const revoked = authority.issue("mallory");
const ca = authority.ca;

afterAll(() => {
  authority.remove();
  foreign.remove();
});

type Certificates = Partial<Pick<Issued, "cert" | "key">>;

interface Answer {
  readonly status: number;
  readonly text: string;
}

/** Resolves when the response is complete, or for an event stream when it has begun. */
async function ask(url: string, path: string, options: RequestOptions): Promise<Answer> {
  const asked = request(url + path, { ca, agent: false, ...options }).end(
    options.method === "POST" ? "{}" : undefined,
  );
  const [response] = await once(asked, "response");
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += chunk;
    if (String(response.headers["content-type"]).startsWith("text/event-stream")) break;
  }
  return { status: response.statusCode, text };
}

/** The outcome of a call of etcd's Status: gRPC's status and its message. */
async function callGrpc(url: string, options: SecureClientSessionOptions): Promise<string> {
  const session = connectHttp2(url, { ca, ...options });
  const stream = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.Maintenance/Status",
    "content-type": "application/grpc",
  });
  stream.end(frame(Buffer.alloc(0)));
  let headers: Record<string, unknown> = {};
  for (const event of ["response", "trailers"])
    stream.on(event, more => {
      headers = { ...headers, ...more };
    });
  stream.resume();
  await once(stream, "close");
  session.close();
  return `${headers["grpc-status"]} ${headers["grpc-message"] ?? ""}`.trim();
}

async function put(url: string, options: ConnectOptions): Promise<string> {
  const one = connect(url, options);
  try {
    await one.kv.put("a", "1");
    return "written";
  } catch (error) {
    return `${(error as { code?: string }).code} ${(error as Error).message}`;
  } finally {
    await one.close();
  }
}

const EVENTS = "/v1/watch?prefix=a";
const GATEWAY = "/v3/maintenance/status";

describe.each([
  ["in the main thread", "0"],
  ["in a socket thread", "1"],
])("a node that requires client certificates, with TLS %s", (_, socketThreads) => {
  let node: TestNode;
  beforeAll(async () => {
    node = await nodeWith({
      certFile: server.certFile,
      keyFile: server.keyFile,
      trustedCaFile: authority.caFile,
      clientCrlFile: authority.revoke(revoked),
      socketThreads,
    });
  });
  afterAll(() => node.stop());

  test("serves clients that have one, by every protocol", async () => {
    const { cert, key } = client;
    expect(await put(node.url, { tls: { ca, cert, key } })).toBe("written");
    expect((await ask(node.url, "/v1/kv/a", { cert, key })).status).toBe(200);
    expect(await ask(node.url, GATEWAY, { cert, key, method: "POST" })).toMatchObject({
      status: 200,
      text: expect.stringContaining("version"),
    });
    const events = { accept: "text/event-stream" };
    expect((await ask(node.url, EVENTS, { cert, key, headers: events })).status).toBe(200);
    expect(await callGrpc(node.url, { cert, key })).toBe("0");
  });

  const others: readonly (readonly [string, Certificates, RegExp])[] = [
    ["none", {}, /client certificate missing/],
    ["one of another CA", foreign.issue("alice"), /not signed by a CA that this node trusts/],
    ["one that was revoked", revoked, /was revoked \(CERT_REVOKED\)/],
  ];
  test.each(others)(
    "gives a client with %s the reason of its refusal",
    async (_, { cert, key }, why) => {
      const own = cert === undefined || key === undefined ? {} : { cert, key };
      const library = await put(node.url, { tls: { ca, ...own } });
      expect(library).toMatch(/^NOT_AUTHENTICATED /);
      expect(library).toMatch(why);
      for (const [path, method] of [
        ["/v1/kv/a", "GET"],
        [EVENTS, "GET"],
        [GATEWAY, "POST"],
      ] as const) {
        const { status, text } = await ask(node.url, path, { ...own, method });
        expect(status).toBe(401);
        expect(text).toMatch(why);
      }
      const socket = new WebSocket(`${node.url}/v3/watch`, { ca, ...own });
      const [error] = await once(socket, "error").catch(error => [error]);
      expect(String(error)).toContain("401");
      const grpc = decodeURIComponent(await callGrpc(node.url, own));
      expect(grpc).toMatch(/^16 /);
      expect(grpc).toMatch(why);
    },
  );

  test("answers probes, which have no certificate, and nothing else", async () => {
    for (const path of ["/readyz", "/health", "/version"])
      expect((await ask(node.url, path, {})).status).toBe(200);
    for (const path of ["/metrics", "/v1/openapi.json", "/version/../v1/kv/a", "/readyz/x"])
      expect((await ask(node.url, path, {})).status).toBe(401);
    const { text } = await ask(node.url, "/metrics", client);
    const end = /certificate_expiry_timestamp_seconds\{kind="client"\} (\d+)/.exec(text)?.[1];
    expect(Number(end) * 1_000 - Date.now()).toBeGreaterThan(34 * 86_400_000);
    const lifetime = /certificate_lifetime_seconds\{kind="client"\} (\d+)/.exec(text)?.[1];
    expect(Number(lifetime) / 86_400).toBeCloseTo(35);
  });

  test("tells a client without TLS to use https", async () => {
    const plain = node.url.replace("https", "http");
    const response = await fetch(`${plain}/v1/kv/a`);
    expect(response.status).toBe(400);
    expect(await response.json()).toMatchObject({ error: { code: "TLS_REQUIRED" } });
    expect(await put(plain, {})).toMatch(/^TLS_REQUIRED .*use https:\/\//);
    expect(decodeURIComponent(await callGrpc(plain, {}))).toMatch(/^9 .*use https:\/\//);
  });

  test("never resumes a session, which would need no certificate", async () => {
    const { cert, key } = client;
    const at = { port: node.port, host: "127.0.0.1", ca };
    const first = connectTls({ ...at, cert, key });
    const [session] = await once(first, "session");
    first.destroy();
    const second = connectTls({ ...at, session });
    await once(second, "secureConnect");
    expect(second.isSessionReused()).toBe(false);
    second.destroy();
  });
});

describe("a node with a certificate", () => {
  let node: TestNode;
  beforeAll(async () => {
    node = await nodeWith({ certFile: server.certFile, keyFile: server.keyFile });
  });
  afterAll(() => node.stop());

  test("serves every client that trusts its CA", async () => {
    expect(await put(node.url, { tls: { ca } })).toBe("written");
    expect(await put(node.url, { tls: { caFile: authority.caFile } })).toBe("written");
    expect(await put(node.url, { tls: { ca, serverName: "localhost" } })).toBe("written");
  });

  test("is refused by clients that cannot trust it, at once and with the reason", async () => {
    const began = performance.now();
    const untrusted = await put(node.url, { timeoutMs: 60_000 });
    expect(untrusted).toMatch(/^UNAVAILABLE .*not signed by a trusted CA.*--cacert/);
    const name = await put(node.url, { tls: { ca, serverName: "n9" }, timeoutMs: 60_000 });
    expect(name).toMatch(
      /^UNAVAILABLE .*is for IP Address:127\.0\.0\.1, DNS:localhost.* not for n9/,
    );
    expect(performance.now() - began).toBeLessThan(30_000);
    expect(await put(node.url, { tls: { caFile: "/none" }, timeoutMs: 300 })).toContain("ENOENT");
  });

  test("keeps no socket of failed handshakes", async () => {
    const open = async (): Promise<string> => {
      const { text } = await ask(node.url, "/metrics", {});
      return /holdfast_open_connections\{kind="socket"\} (\d+)/.exec(text)?.[1] ?? "";
    };
    await vi.waitFor(async () => expect(await open()).toBe("1"), 10_000);
    const broken = Array.from({ length: 100 }, async (_, at) => {
      const socket = connectTcp(node.port, "127.0.0.1").on("error", () => {});
      await once(socket, "connect");
      // Invalid bytes in place of a ClientHello; or half of one, then a disconnect.
      socket.write(Buffer.from("160301000501000001", "hex"));
      if (at % 2 === 0) socket.write(Buffer.alloc(64));
      else socket.destroy();
      if (!socket.destroyed) await once(socket.resume(), "close");
    });
    await Promise.all(broken);
    await vi.waitFor(async () => expect(await open()).toBe("1"), 10_000);
  });
});

test("a node at an http:// URL with a certificate serves both, for clients that migrate", async () => {
  const node = await nodeWith({ certFile: server.certFile, keyFile: server.keyFile }, "http");
  try {
    expect(await put(node.url, {})).toBe("written");
    expect(await put(node.url.replace("http", "https"), { tls: { ca } })).toBe("written");
  } finally {
    await node.stop();
  }
});
