/**
 * Pages whose origin a node refuses, and the errors of their client: browsers themselves do not
 * show the reason.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePorts } from "../e2e/harness/ports.js";
import type { Page } from "./harness/page.js";
import { Site } from "./harness/site.js";
import { Stage } from "./harness/stage.js";

let stage: Stage;
let foreign: Site;

beforeAll(async () => {
  stage = await Stage.open();
  foreign = await Site.open();
});
afterAll(async () => {
  await foreign?.close();
  await stage?.close();
});

interface Refused {
  readonly isUnavailable: boolean;
  readonly outcome: string;
  readonly message: string;
}

/** The error of a client in `page` that requests a lock at `endpoint`. */
const refusedBy = (page: Page, endpoint: string) =>
  page.evaluate<Refused>(`(async () => {
    const hf = holdfast.connect("${endpoint}", { timeoutMs: 3_000 });
    try {
      await hf.lock("forbidden").acquire();
      return null;
    } catch (error) {
      const isUnavailable = error instanceof holdfast.UnavailableError;
      return { isUnavailable, outcome: error.outcome, message: error.message };
    } finally {
      await hf.close();
    }
  })()`);

const node = () => stage.cluster.nodes[0]?.url ?? "";

test("a page of a foreign origin gets 403, and its client names the flag that allows it", async () => {
  const page = await stage.browser.open(`${foreign.origin}/`);
  const refused = await refusedBy(page, node());
  expect(refused).toMatchObject({ isUnavailable: true, outcome: "not-applied" });
  expect(refused.message).toContain("FORBIDDEN_ORIGIN");
  expect(refused.message).toContain(`--allowed-origins=${foreign.origin}`);
  expect(refused.message).not.toContain("--allowed-hosts");
  expect(page.console.join("\n")).toMatch(/WebSocket[^\n]* failed[^\n]*: 403/);
  const { body } = await stage.cluster.nodes[0]!.post("/v1/lease/list", {});
  expect(body).toMatchObject({ leases: [] });
});

test("a page that uses an unknown host name of the node gets an explanation, too", async () => {
  const page = await stage.browser.open(`${stage.site.origin}/`);
  const { message } = await refusedBy(page, node().replace("127.0.0.1", "node.localhost"));
  expect(message).toContain("FORBIDDEN_HOST");
  expect(message).toContain("--allowed-hosts=node.localhost");
});

test("a port without a listener is reported as unreachable, not as an origin problem", async () => {
  const page = await stage.browser.open(`${stage.site.origin}/`);
  const [port] = await freePorts(1);
  const { message } = await refusedBy(page, `http://127.0.0.1:${port}`);
  expect(message).toContain("unreachable, or blocked by the browser");
  expect(message).not.toContain("FORBIDDEN");
});

test("a page loaded over https gets an explanation why it may not connect to a node without TLS", async () => {
  const { origin } = stage.site;
  const file = await (await fetch(`${origin}/holdfast-client.js`)).text();
  const program = `<!doctype html><script type="module">
    import * as holdfast from "/client.js";
    Object.assign(globalThis, { holdfast, isReady: true });
  </script>`;
  const page = await stage.browser.tab();
  const given = new Map([
    ["https://ops.example/", { type: "text/html", body: program }],
    ["https://ops.example/client.js", { type: "text/javascript", body: file }],
  ]);
  await page.give(given);
  await page.go("https://ops.example/");
  const refused = await refusedBy(page, "http://node.example:2379");
  expect(refused).toMatchObject({ isUnavailable: true, outcome: "not-applied" });
  expect(refused.message).toMatch(/the browser blocked the connection: .*HTTPS/);
});
