/** The web UI after its node has stopped: untrusted addresses, and nodes of an older release. */
import { once } from "node:events";
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { WebSocketServer } from "ws";
import { Cluster } from "../e2e/harness/cluster.js";
import { freePorts } from "../e2e/harness/ports.js";
import { until } from "../e2e/harness/until.js";
import { Chromium } from "./harness/chromium.js";
import { userOf } from "./harness/ui-user.js";

/** Listens like a node of another cluster, and records the frames that it receives. */
async function stranger(host: string, port: number) {
  const frames: string[] = [];
  const server = new WebSocketServer({ host, port });
  server.on("connection", socket => {
    socket.on("error", () => {});
    socket.on("message", frame => {
      frames.push(String(frame));
      const welcome = { clusterId: "0123456789abcdef", paceMs: 1000, serving: true };
      socket.send(JSON.stringify([{ welcome }]));
    });
  });
  onTestFinished(() => server.close());
  await once(server, "listening");
  return { url: `http://${host}:${port}`, frames };
}

test("the web UI sends its token neither to another host nor to another cluster", async () => {
  const [first = 0, second = 0] = await freePorts(2);
  const otherHost = await stranger("127.0.0.2", first);
  const otherCluster = await stranger("127.0.0.1", second);
  const advertised = `--advertise-client-urls=${otherHost.url},${otherCluster.url}`;
  const cluster = await Cluster.start(1, [advertised]);
  onTestFinished(() => cluster.close());
  const browser = await Chromium.start();
  onTestFinished(() => browser.close());
  const node = await cluster.leader();
  const admin = connect(node.url, { timeoutMs: 60_000 });
  await admin.call("user.add", { user: "root" });
  await admin.call("user.grant", { user: "root", role: "root" });
  const { token } = await admin.call("token.create", { user: "root" });
  await admin.close();

  const page = await browser.tab();
  await page.go(`${node.url}/ui/licenses`, "document.body !== null");
  await page.evaluate(`sessionStorage.setItem("holdfast-token", ${JSON.stringify(token)})`);
  await page.go(`${node.url}/ui?list=members`, 'document.querySelector("table") !== null');
  // The addresses are recorded in an effect, which runs after the next frame has been painted.
  await page.evaluate("new Promise(done => requestAnimationFrame(() => setTimeout(done)))");
  await node.kill();
  await until("two rounds of dialling", () => otherCluster.frames.length >= 2, 60_000);
  expect(otherHost.frames).toEqual([]);
  expect(otherCluster.frames.join()).not.toContain(token);
  const link = await page.evaluate('document.querySelector("[role=alert] a").href');
  expect(link).toBe(`${otherHost.url}/ui?list=members`);
});

/** Renames the reads and fields that 0.12.0 lacks, so that the node rejects them as 0.12.0 does. */
const OLDER_NODE = `{
  const send = WebSocket.prototype.send;
  WebSocket.prototype.send = function (frame) {
    if (globalThis.isUpgraded || typeof frame === "string") return send.call(this, frame);
    const newer = /omitElections|markLocks|election.leader/g;
    const bytes = String.fromCharCode(...frame).replace(newer, name => name.slice(0, -1) + "2");
    send.call(this, Uint8Array.from(bytes, byte => byte.charCodeAt(0)));
  };
}`;

test("the web UI reports a member of an older release, and recovers after its upgrade", async () => {
  const [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  onTestFinished(() => cluster.close());
  onTestFinished(() => browser.close());
  const node = await cluster.leader();
  const hf = connect(node.url);
  const { lease } = await hf.call("lease.grant", { ttlMs: 600_000 });
  await hf.call("election.campaign", { name: "boss", lease, value: "10.0.0.7" });
  await hf.close();
  const page = await browser.tab();
  const { follow, shows } = userOf(() => page);
  const older = "The connected member runs an older release";
  await page.send("Page.addScriptToEvaluateOnNewDocument", { source: OLDER_NODE });
  await page.go(`${node.url}/ui`, 'document.querySelector("main") !== null');
  await shows("main", `All keys${older}`);
  await shows("main", `The node rejected this request: ${older}`);
  await follow("boss");
  await shows("main", `The leader's valueThe node rejected this request: ${older}`);
  await node.kill();
  await page.evaluate("globalThis.isUpgraded = true");
  node.start();
  await shows(".value", "10.0.0.7");
});
