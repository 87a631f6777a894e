/** `--listen-metrics-urls` on a node that has no majority, since its peers never start. */
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterAll, beforeAll, expect, test } from "vitest";
import { configurationFrom } from "../../src/server/configuration.js";
import { type RunningNode, startNode } from "../../src/server/node.js";
import { freePorts } from "../e2e/harness/ports.js";

const dataDir = mkdtempSync(join(tmpdir(), "holdfast-metrics-"));
let node: RunningNode;
let metricsUrl: string;

beforeAll(async () => {
  const [metrics = "", own = "", other] = (await freePorts(3)).map(at => `http://127.0.0.1:${at}`);
  metricsUrl = metrics;
  const configuration = configurationFrom({
    name: "a",
    dataDir,
    listenClientUrls: "http://127.0.0.1:0",
    listenPeerUrls: own,
    listenMetricsUrls: metrics,
    initialCluster: `a=${own},b=${other}`,
  });
  node = await startNode(configuration, pino({ level: "silent" }));
});
afterAll(async () => {
  await node.stop();
  rmSync(dataDir, { recursive: true });
});

async function statusOf(url: string): Promise<number> {
  const response = await fetch(url, { headers: { accept: "text/html" } });
  await response.arrayBuffer();
  return response.status;
}

test.each([
  ["/livez", 200],
  ["/health?exclude=NOSPACE&serializable=true", 200],
  ["/metrics", 200],
  ["/health?serializable=false", 503],
  ["/readyz", 503],
  ["/", 404],
  ["/docs/", 404],
  ["/v1/kv/a", 404],
  ["/v2/keys/a", 404],
  ["/v1/backup?local=true", 404],
])("GET %s responds with %i", async (path, status) => {
  expect(await statusOf(metricsUrl + path)).toBe(status);
});

test("the client port serves /livez too, and is the only one given to clients", async () => {
  expect(node.clientUrls).toHaveLength(1);
  expect(await statusOf(`${node.clientUrls[0]}/livez`)).toBe(200);
});

test("gRPC calls are rejected, and probes work over HTTP/2", async () => {
  const session = connect(metricsUrl);
  const headersOf = (headers: Record<string, string>) =>
    new Promise<Record<string, unknown>>((resolve, reject) => {
      session.request(headers).on("response", resolve).on("error", reject).resume().end();
    });
  try {
    const call = await headersOf({
      ":method": "POST",
      ":path": "/etcdserverpb.Maintenance/Status",
      "content-type": "application/grpc",
    });
    expect(decodeURIComponent(String(call["grpc-message"]))).toContain("serves only /metrics");
    expect((await headersOf({ ":path": "/livez" }))[":status"]).toBe(200);
  } finally {
    session.destroy();
  }
});
