/** How a node serves its page, and whom it lets in from it. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { request } from "undici";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { ROOT } from "../tidy/repository.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

const HTML = { accept: "text/html,application/xhtml+xml,*/*;q=0.8" };

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.stop());

test("only a browser that opens the node's address is sent to the page", async () => {
  const visit = await node.ask("GET", "/", { headers: HTML });
  expect([visit.status, visit.headers["location"]]).toEqual([302, "ui"]);
  const slash = await node.ask("GET", "/ui/", { headers: HTML });
  expect([slash.status, slash.headers["location"]]).toEqual([302, "../ui"]);
  for (const headers of [{}, { accept: "*/*" }, { accept: "application/json" }]) {
    const { status, json } = await node.ask("GET", "/", { headers });
    expect([status, json.error.code]).toEqual([404, "NOT_FOUND"]);
  }
  const posted = await node.ask("POST", "/", { headers: HTML });
  expect([posted.status, posted.json.error.code]).toEqual([404, "NOT_FOUND"]);
});

describe("the page", () => {
  test("comes packed or plain, under a policy without inline code and other sites", async () => {
    const packed = await request(`${node.url}/ui`, { headers: { "accept-encoding": "gzip, br" } });
    expect(packed.headers["content-encoding"]).toBe("gzip");
    const text = gunzipSync(Buffer.from(await packed.body.arrayBuffer())).toString();
    const plain = await node.ask("GET", "/ui?lock=a%2Fb");
    expect(plain.text).toBe(text);
    expect(text).not.toMatch(/<script>|<style|style=|https?:/);
    const policy = String(plain.headers["content-security-policy"]);
    expect(policy).toMatch(/^default-src 'none'; script-src 'self'; style-src 'self';/);
    expect(policy).not.toMatch(/unsafe|\*|data:/);
    for (const [, path = ""] of text.matchAll(/(?:src|href)="([^"]+)"/g))
      expect((await node.ask("GET", `/${path}`)).status, path).toBe(200);
  });

  test("weighs less than 120 kB, with the licences of what is in it", async () => {
    const folder = join(ROOT, "dist/cjs/ui");
    const packed = readdirSync(folder).filter(name => name.endsWith(".gz"));
    const bytes = packed.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
    expect(bytes).toBeLessThan(120_000);
    expect((await node.ask("GET", "/ui/licenses")).text).toMatch(/^## preact /m);
  });

  test("is sent again only if it has changed", async () => {
    const { headers } = await node.ask("GET", "/ui/page.js");
    const again = { "if-none-match": String(headers["etag"]) };
    const { status, text } = await node.ask("GET", "/ui/page.js", { headers: again });
    expect([status, text]).toEqual([304, ""]);
  });
});

test("pages of this node and of the other members may connect, and no others", async () => {
  const { coordinator } = node;
  const status = coordinator.status.bind(coordinator);
  coordinator.status = () => ({ ...status(), memberUrls: ["http://127.0.0.1:4001"] });
  const opens = (origin: string, host = `127.0.0.1:${node.port}`): Promise<boolean> =>
    new Promise(resolve => {
      const headers = { origin, host };
      const socket = new WebSocket(`ws://127.0.0.1:${node.port}/v1/ws`, { headers });
      socket.on("open", () => {
        socket.close();
        resolve(true);
      });
      socket.on("error", () => resolve(false));
    });
  expect(await opens(node.url)).toBe(true);
  expect(await opens(`http://localhost:${node.port}`, `localhost:${node.port}`)).toBe(true);
  expect(await opens("http://127.0.0.1:4001")).toBe(true);
  expect(await opens("http://localhost:4001")).toBe(true);
  expect(await opens("http://127.0.0.1:4002")).toBe(false);
  expect(await opens("http://evil.example", "evil.example")).toBe(false);
});
