/** The path of an HTTP request or a WebSocket selects a namespace. */
import { once } from "node:events";
import { get } from "node:http";
import fc from "fast-check";
import { namespaceProblem } from "holdfast-protocol";
import { afterAll, beforeAll, expect, test } from "vitest";
import WebSocket from "ws";
import { splitUrl } from "../../../src/api/http/path.js";
import { purposeOfRequest } from "../../../src/api/http/purpose.js";
import { startWholeNode, type WholeNode } from "../whole-node.js";

let node: WholeNode;
beforeAll(async () => {
  node = await startWholeNode();
});
afterAll(() => node.stop());

/** Sends the path as it is written, without resolving dots. */
async function raw(path: string, headers = {}) {
  const [response] = await once(
    get({ host: "127.0.0.1", port: node.port, path, headers, agent: false }),
    "response",
  );
  return response;
}

test("keys are resources below the namespace, whose letter case is kept", async () => {
  const appended = await node.ask("POST", "/ns/Team/ci/v1/kv/v1/line/", { body: "1" });
  const { key } = appended.json;
  expect(key).toMatch(/^v1\/line\/\d{20}$/);
  expect(appended.headers["location"]).toBe(`/ns/Team/ci/v1/kv/${key}`);
  expect((await node.ask("GET", `/v1/kv/Team/ci/${key}`)).json.value).toBe("1");
  expect((await node.ask("GET", "/ns/Team/ci/v1/kv")).json).toMatchObject({ records: [{ key }] });
  expect((await node.ask("GET", "/ns/team/ci/v1/kv")).json.count).toBe(0);
});

test("an Idempotency-Key has a separate stored response in each namespace", async () => {
  const headers = { "idempotency-key": "k".repeat(255) };
  const next = async (path: string, name: string) =>
    (
      await node.ask("POST", `${path}/v1/sequence/next`, {
        body: JSON.stringify({ name }),
        headers,
      })
    ).json.first;
  expect(await next("", "i/j/s")).toBe(1);
  expect(await next("/ns/i", "j/s")).toBe(2);
  expect(await next("/ns/i/j", "s")).toBe(3);
  expect(await next("/ns/i", "j/s")).toBe(2);
});

test("event streams of the same changes each have the names of their own namespace", async () => {
  const paths = ["/v1/watch?prefix=w/", "/ns/w/v1/watch?prefix=", "/ns/w/x/v1/watch?key=y"];
  const streams = await Promise.all(paths.map(path => raw(path)));
  const texts = streams.map(() => "");
  for (const [at, stream] of streams.entries())
    stream.on("data", (data: Buffer) => {
      texts[at] += data.toString();
    });
  await node.ask("PUT", "/v1/kv/w/x/y");
  const keys = () => texts.map(text => /"key":"(.*?)"/.exec(text)?.[1]);
  await expect.poll(keys).toEqual(["w/x/y", "x/y", "y"]);
  for (const stream of streams) stream.destroy();
});

test.each(["", "?standby=allow"])(
  "a WebSocket at /ns/s/v1/ws%s is in the namespace",
  async query => {
    const socket = new WebSocket(
      `ws://127.0.0.1:${node.port}/ns/s/v1/ws${query}`,
      "holdfast.v1.json",
    );
    await once(socket, "open");
    const key = `k${query.length}`;
    socket.send(
      JSON.stringify([{ hello: { v: 1 } }, { id: 1, op: "kv.put", params: { key, value: "" } }]),
    );
    await expect.poll(async () => (await node.ask("GET", `/v1/kv/s/${key}`)).status).toBe(200);
    socket.terminate();
  },
);

test.each(["", "/", "/a/", "/a//b", "/a/.", "/a/../b", "/a%2Fb", "/%2e", `/${"n".repeat(128)}`])(
  "the namespace /ns%s is rejected",
  async path => {
    const upgrade = {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
      "sec-websocket-protocol": "holdfast.v1.json",
    };
    for (const response of [
      await raw(`/ns${path}/v1/kv`),
      await raw(`/ns${path}/v1/ws`, upgrade),
    ]) {
      expect(response.statusCode).toBe(400);
      expect((await response.toArray()).join("")).toContain("invalid namespace");
    }
  },
);

test.each([
  ["POST", "/ns/a/v3/kv/put"],
  ["PUT", "/ns/a/v2/keys/k"],
  ["GET", "/ns/a/metrics"],
  ["POST", "/ns/a/v1/b/v1/kv/put"],
])("%s %s does not exist", async (method, path) => {
  expect((await node.ask(method, path)).status).toBe(404);
});

test.each([
  ["/ns/a/b", "/ns/a/b/ui"],
  ["/ns/a/b/", "/ns/a/b/ui"],
  ["/ns/a/b/ui/", "/ns/a/b/ui"],
  ["/ns/ui", "/ns/ui/ui"],
])("a browser that opens %s is sent to %s", async (path, page) => {
  const { headers } = await node.ask("GET", path, { headers: { accept: "text/html" } });
  expect(new URL(String(headers["location"]), node.url + path).pathname).toBe(page);
});

test("probes and releases in a namespace are preferred when memory is short", async () => {
  expect((await node.ask("GET", "/ns/a/readyz")).status).toBe(200);
  expect(purposeOfRequest("GET", "/ns/a/readyz")).toBe("keepAlive");
  expect(purposeOfRequest("POST", "/ns/a/v1/lock/release?id=1")).toBe("release");
});

test("no path of the API moves the end of a valid namespace", () => {
  const words = ["a", "ns", "ui", "V1", "v1", "v10", "health", "page.js", "..", "", "?", "%2F"];
  const path = fc.array(fc.constantFrom(...words), { maxLength: 5 }).map(one => one.join("/"));
  const property = fc.property(path, path, (namespace, rest) => {
    fc.pre(namespaceProblem(namespace) === null);
    expect(splitUrl(`/ns/${namespace}/v1/${rest}`)).toEqual({ namespace, url: `/v1/${rest}` });
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});
