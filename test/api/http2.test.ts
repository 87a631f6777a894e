/** Requests over HTTP/2 that are no gRPC: from browsers, curl and proxies written in Go. */

import { once } from "node:events";
import { createServer, request } from "node:http";
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type OutgoingHttpHeaders,
} from "node:http2";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { frame } from "../../src/etcd/grpc/frames.js";
import { InnerConnections } from "../../src/transport/http2/http1-bridge.js";
import { Account } from "../../src/transport/memory/account.js";
import { Authority } from "../tls/authority.js";
import { nodeWith, type TestNode } from "../tls/node-with-tls.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

interface Answer {
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
}

async function answerOf(stream: ClientHttp2Stream): Promise<Answer> {
  const [headers] = await once(stream, "response");
  let text = "";
  for await (const chunk of stream.setEncoding("utf8")) text += chunk;
  return { headers, text };
}

function ask(client: ClientHttp2Session, headers: OutgoingHttpHeaders, body?: string | Buffer) {
  const stream = client.request(headers, { endStream: body === undefined });
  if (body !== undefined) stream.end(body);
  return answerOf(stream);
}

describe("without TLS", () => {
  let node: NodeUnderTest;
  let client: ClientHttp2Session;
  beforeAll(async () => {
    node = await startNode();
    client = connect(node.url);
    client.on("error", () => {});
  });
  afterAll(async () => {
    client.destroy();
    await node.stop();
  });

  test("they are answered as over HTTP/1.1, with bodies of any length", async () => {
    node.coordinator.scripts["kv.put"] = call => call.succeed({ key: "a", revision: 7 });
    const value = "x".repeat(300_000);
    const put = { ":method": "PUT", ":path": "/v1/kv/a" };
    expect((await ask(client, put, value)).headers).toMatchObject({ ":status": 200 });
    expect(node.coordinator.lastCall.params).toMatchObject({ key: "a", value });
    node.coordinator.scripts["kv.get"] = call =>
      call.succeed({ key: "a", value, createRevision: 7, modRevision: 7, version: 1 });
    const { headers, text } = await ask(client, { ":path": "/v1/kv/a" });
    expect([headers[":status"], headers["connection"]]).toEqual([200, undefined]);
    expect(JSON.parse(text)).toMatchObject({ value });
    const head = await ask(client, { ":method": "HEAD", ":path": "/v1/kv/a" });
    expect([head.headers[":status"], head.text]).toEqual([200, ""]);
    const large = await ask(client, put, Buffer.alloc(3_000_000));
    expect(large.headers[":status"]).toBe(413);
  });

  test("a DELETE may end with an empty DATA frame, but not with a body", async () => {
    node.coordinator.scripts["kv.delete"] = call => call.succeed({ deleted: 1, revision: 8 });
    const remove = { ":method": "DELETE", ":path": "/v1/kv/a" };
    expect((await ask(client, remove, "")).headers[":status"]).toBe(200);
    expect((await ask(client, remove, "{}")).headers[":status"]).toBe(400);
  });

  test("the name of the host is checked", async () => {
    const wrong = { ":path": "/v1/kv/a", ":authority": "evil.example.com" };
    const { headers, text } = await ask(client, wrong);
    expect([headers[":status"], JSON.parse(text).error.code]).toEqual([403, "FORBIDDEN_HOST"]);
  });

  test("one that is cancelled ends its call, and many run at once", async () => {
    node.coordinator.scripts["lock.acquire"] = () => {};
    const wait = { ":method": "POST", ":path": "/v1/lock/acquire" };
    const waiting = Array.from({ length: 300 }, () => {
      const stream = client.request(wait);
      stream.end('{"name":"a","ttlMs":5000,"waitMs":60000}');
      return stream;
    });
    const isAcquire = ({ name }: { name: string }) => name === "lock.acquire";
    const open = () => node.coordinator.calls.filter(isAcquire);
    await expect.poll(() => open().length).toBe(300);
    expect((await ask(client, { ":path": "/version" })).headers[":status"]).toBe(200);
    for (const stream of waiting) stream.close();
    const closed = () => open().filter(({ connection }) => connection.closed !== null).length;
    await expect.poll(closed).toBe(300);
  });

  test("gRPC for pages is refused, and the limit of calls is announced", async () => {
    const path = "/etcdserverpb.KV/Range";
    const type = { "content-type": "application/grpc-web+proto" };
    const { headers } = await ask(client, { ":method": "POST", ":path": path, ...type }, "x");
    expect(headers[":status"]).toBe(415);
    expect(client.remoteSettings.maxConcurrentStreams).toBe(10_000);
  });
});

test("over HTTP/2 a client's certificate counts as well, and is required where it must be", async () => {
  const authority = new Authority();
  const { certFile, keyFile } = authority.issue("n1");
  const node = await nodeWith({ certFile, keyFile, trustedCaFile: authority.caFile });
  const statusFor = async (own: object): Promise<unknown> => {
    const client = connect(node.url, { ca: authority.ca, ...own });
    const { headers } = await ask(client, { ":path": "/v1/cluster/status" });
    client.destroy();
    return headers[":status"];
  };
  const { cert, key } = authority.issue("alice");
  expect(await statusFor({})).toBe(401);
  expect(await statusFor({ cert, key })).toBe(200);
  await node.stop();
  authority.remove();
});

describe("a client that offers both versions of HTTP over TLS", () => {
  const authority = new Authority();
  let node: TestNode;
  beforeAll(async () => {
    const { certFile, keyFile } = authority.issue("n1");
    node = await nodeWith({ certFile, keyFile });
  });
  afterAll(async () => {
    await node.stop();
    authority.remove();
  });

  test("gets HTTP/2, and over it gRPC and everything else", async () => {
    const client = connect(node.url, { ca: authority.ca, ALPNProtocols: ["h2", "http/1.1"] });
    await once(client, "connect");
    expect(client.alpnProtocol).toBe("h2");
    const ready = async () => (await ask(client, { ":path": "/readyz" })).headers[":status"];
    await expect.poll(ready).toBe(200);
    const status = { ":method": "POST", ":path": "/etcdserverpb.Maintenance/Status" };
    const grpc = { ...status, "content-type": "application/grpc" };
    const { headers } = await ask(client, grpc, frame(Buffer.alloc(0)));
    expect(headers).toMatchObject({ ":status": 200, "content-type": "application/grpc" });
    client.destroy();
  });
});

test("requests in succession share a connection within the process, until their client leaves", async () => {
  const server = createServer((_request, response) => void response.end("done"));
  const carrier = new PassThrough();
  const opened: Socket[] = [];
  const agent = new InnerConnections(carrier as unknown as Socket, new Account(), socket => {
    opened.push(socket);
    server.emit("connection", socket);
  });
  const idle = () => Object.values(agent.freeSockets).flat();
  for (let n = 0; n < 20; n++) {
    const [response] = await once(request({ agent }).end(), "response");
    response.resume();
    await expect.poll(() => idle().length).toBe(1);
  }
  expect(opened.length).toBe(1);
  expect(idle()[0]?.listenerCount("error")).toBeLessThan(5);
  carrier.destroy();
  await expect.poll(() => opened[0]?.destroyed).toBe(true);
});
