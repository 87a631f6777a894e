/** What each API answers before the node knows its state, to local and to remote clients. */
import { Socket } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { bytesOf } from "../../src/etcd/v3/values.js";
import { nodeClock, nodeEndOfTurn } from "../../src/server/ports/index.js";
import { logInMemory, startNode as startReplica } from "../fuzz/targets/one-node.js";
import { GrpcClient } from "./grpc-client.js";
import { startNode } from "./node-under-test.js";

afterEach(() => vi.restoreAllMocks());

/** Makes all connections appear to come from another machine. */
function fromAfar(): void {
  const sockets = Socket.prototype as unknown as { _getpeername(): object };
  vi.spyOn(sockets, "_getpeername").mockReturnValue({ address: "192.0.2.1", port: 1 });
}

const REAL_TIME = { clock: nodeClock, endOfTurn: nodeEndOfTurn };
const LISTEN = [{ host: "127.0.0.1", port: 0, requiresAccessControl: true }];
const [UNAVAILABLE, UNAUTHENTICATED] = ["14", "16"];

/** A node whose log starts only when `load` is called. */
async function loading() {
  const log = logInMemory(REAL_TIME);
  const start = log.start.bind(log);
  let go = () => {};
  log.start = (host, started) => {
    go = () => start(host, started);
  };
  const replica = startReplica({ ...REAL_TIME, log });
  const node = await startNode({ coordinator: replica.coordinator, listen: LISTEN });
  const grpc = new GrpcClient(node.url);
  onTestFinished(async () => {
    grpc.close();
    await node.stop();
    await new Promise<void>(resolve => replica.stop(resolve));
  });
  const load = async (): Promise<void> => {
    go();
    await expect.poll(async () => (await node.ask("GET", "/readyz")).status).toBe(200);
  };
  return { node, grpc, load };
}

const range = (grpc: GrpcClient) =>
  grpc.ask("/etcdserverpb.KV/Range", ["RangeRequest", "RangeResponse"], { key: bytesOf("a") });

const REQUESTS = [
  "GET /v1/kv/a",
  "GET /v1/cluster/status",
  "GET /v1/cluster/members",
  "GET /v1/diagnosis/list",
  "GET /v1/backup?local=true",
  "GET /metrics",
  "GET /v2/keys/a",
  "GET /v2/members",
  "GET /v2/stats/self",
  "GET /v2/stats/leader",
  "POST /v3/auth/status",
  "POST /v3/auth/authenticate",
  "POST /v3/maintenance/status",
  "POST /v3/maintenance/alarm",
  "POST /v3/cluster/member/list",
];

test.for([true, false])("only liveness probes succeed (local client: %s)", async isLocal => {
  if (!isLocal) fromAfar();
  const { node, grpc } = await loading();
  for (const request of REQUESTS) {
    const [method = "", path = ""] = request.split(" ");
    const { status } = await node.ask(method, path, method === "POST" ? { body: "{}" } : {});
    expect([request, status]).toEqual([request, 503]);
  }
  const { headers, json } = await node.ask("GET", "/v1/kv/a");
  expect([headers["retry-after"], json.error.retryable]).toEqual([expect.any(String), true]);
  const socket = new WebSocket(`${node.url}/v1/ws`, "holdfast.v1.json");
  expect(String(await new Promise(resolve => socket.once("error", resolve)))).toContain("503");
  expect(await range(grpc)).toMatchObject({ status: UNAVAILABLE });
  for (const path of ["/livez", "/health?serializable=true", "/version"])
    expect([path, (await node.ask("GET", path)).status]).toEqual([path, 200]);
});

test("gRPC's health service answers during the start", async () => {
  const { grpc } = await loading();
  const types = ["HealthCheckRequest", "HealthCheckResponse"] as const;
  expect(await grpc.ask("/grpc.health.v1.Health/Check", types, {})).toMatchObject({ status: "0" });
});

test("a gRPC connection that was opened during the start gets the current answer", async () => {
  fromAfar();
  const { grpc, load } = await loading();
  expect(await range(grpc)).toMatchObject({ status: UNAVAILABLE });
  await load();
  expect(await range(grpc)).toMatchObject({ status: UNAUTHENTICATED });
});

test("a node that has not caught up does not say that authentication is off", async () => {
  const node = await startNode({ listen: LISTEN });
  onTestFinished(() => node.stop());
  node.coordinator.knowsAccessMode = () => false;
  node.coordinator.confirmAccessMode = done => done({ code: "UNAVAILABLE", message: "no leader" });
  const body = '{"name":"root","password":"secret"}';
  expect((await node.ask("POST", "/v3/auth/authenticate", { body })).status).toBe(503);
  fromAfar();
  expect((await node.ask("GET", "/v1/kv/a")).status).toBe(503);
  node.coordinator.knowsAccessMode = () => true;
  expect((await node.ask("GET", "/v1/kv/a")).status).toBe(401);
});
