/** The memory budget counts a call for as long as the node keeps it, on every transport. */
import { connect as connectTcp } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { frame as grpcFrame } from "../../src/etcd/grpc/frames.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import type { ReplicaCore } from "../../src/replica/kernel/core.js";
import { nodeClock, nodeEndOfTurn } from "../../src/server/ports/index.js";
import { StateMachine } from "../../src/state/index.js";
import { FLAG, FRAME } from "../../src/transport/http2/protocol.js";
import { Socket } from "../e2e/harness/socket.js";
import { logInMemory, startNode as startReplica } from "../fuzz/targets/one-node.js";
import { frame, request } from "../http2/frames.js";
import { grpc, Hog, http2, post, posted, session, times, upgrade, webSocketFrame } from "./hogs.js";
import { startNode } from "./node-under-test.js";

const MIB = 1024 * 1024;
const QUICKLY = { interval: 5, timeout: 20_000 };
const VALUE = "v".repeat(15_000);
const CANCEL = Buffer.of(0, 0, 0, 8);

const cleanUps: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
});

/** A node whose calls never time out, and whose read barriers can be held back. */
async function start(memoryBytes: () => number) {
  const log = logInMemory({ clock: nodeClock, endOfTurn: nodeEndOfTurn });
  const clock = { ...nodeClock, monotonicMs: () => 0 };
  const replica = startReplica({ clock, endOfTurn: nodeEndOfTurn, log });
  const { coordinator } = replica;
  const node = await startNode({ coordinator, memoryBytes });
  cleanUps.push(
    () => new Promise<void>(resolve => replica.stop(resolve)),
    () => node.stop(),
  );
  await expect.poll(() => coordinator.status().state, QUICKLY).toBe("ready");
  const { reads } = replica.internals as ReplicaCore;
  const read = vi.spyOn(reads, "read");
  const metric = async (series: string): Promise<number> => {
    const { text } = await node.ask("GET", "/metrics");
    const line = text.split("\n").find(one => one.startsWith(`holdfast_client_memory_${series}`));
    return Number(line?.split(" ")[1]);
  };
  return {
    node,
    reads,
    barriers: () => expect.poll(() => read.mock.calls.length, QUICKLY),
    passFirstBarrier: () => read.mock.calls[0]![0].run(),
    abandonedBytes: () => metric('bytes{kind="abandoned"}'),
    abandoned: () => expect.poll(() => metric('bytes{kind="abandoned"}'), QUICKLY),
    refusals: (kind: string) => metric(`refusals_total{kind="${kind}"}`),
    connect(bytes: Buffer): Hog {
      const hog = new Hog(node.port, bytes);
      cleanUps.push(() => hog.socket.destroy());
      return hog;
    },
    /** Holds back one phase of the reads until the returned function is called. */
    hold(phase: "flush" | "flushLong"): () => void {
      const held = vi.spyOn(reads, phase).mockImplementation(() => {});
      const release = (): void => {
        held.mockRestore();
        reads.read({ run: () => {}, fail: () => {} });
      };
      cleanUps.push(release);
      return release;
    },
  };
}

const txn = (value: string) => ({ compare: [{ key: "k", target: "value", op: "=", value }] });

/** A comparison of a range makes the transaction an expensive read. */
const grpcTxn = (id: number, value: string, metadata: [string, string][] = []): Buffer => {
  const [key, range_end] = [Buffer.from("a"), Buffer.from("b")];
  const compare = [{ key, range_end, target: 3, value: Buffer.from(value) }];
  return grpc(id, "KV/Txn", grpcFrame(new MessageType("TxnRequest").encode({ compare })), metadata);
};

const GATEWAY_TXN = JSON.stringify({
  compare: [{ key: btoa("k"), target: "VALUE", value: btoa(VALUE) }],
});
const NATIVE_TXN = JSON.stringify(txn(VALUE));

/** The node reads the status of these leases for its welcome. */
function helloWithLeases(count: number, token?: string): Buffer {
  const leases = Array.from({ length: count }, (_, i) => (2 ** 52 + i).toString(16));
  return Buffer.concat([
    Buffer.from(upgrade()),
    webSocketFrame(JSON.stringify([{ hello: { v: 1, leases, token } }])),
  ]);
}

const UNKNOWN_TOKEN: [string, string][] = [["token", "unknown"]];

const txnWithUnknownToken = (): Buffer =>
  post(
    "/v1/kv/txn",
    `Authorization: Bearer unknown\r\nContent-Length: ${NATIVE_TXN.length}\r\n`,
    NATIVE_TXN,
  );

/** Each of these requests waits for a read barrier, and has 15,000 bytes. */
const REQUESTS: Readonly<Record<string, () => Buffer>> = {
  "a WebSocket": () => session([{ id: 1, op: "kv.txn", params: txn(VALUE) }]),
  "a WebSocket's hello": () => helloWithLeases(1_000),
  "HTTP/1.1": () => posted("/v1/kv/txn", NATIVE_TXN),
  "HTTP/2": () =>
    http2(
      request(1, "/v1/kv/txn", 0),
      frame(FRAME.data, FLAG.endStream, 1, Buffer.from(NATIVE_TXN)),
    ),
  gRPC: () => http2(grpcTxn(1, VALUE)),
  "etcd's gateway": () => posted("/v3/kv/txn", GATEWAY_TXN),
  "etcd's v2 API": () =>
    Buffer.from(`GET /v2/keys/k?quorum=true HTTP/1.1\r\nHost: localhost\r\nX: ${VALUE}\r\n\r\n`),
  "HTTP/1.1, before its login": txnWithUnknownToken,
  "a WebSocket, before its login": () => helloWithLeases(1_000, "unknown"),
  "gRPC, before its login": () => http2(grpcTxn(1, VALUE, UNKNOWN_TOKEN)),
};

test.each(Object.entries(REQUESTS))("a call over %s stays counted", async (_name, bytes) => {
  const { hold, connect, barriers, abandoned } = await start(() => 16 * MIB);
  const release = hold("flush");
  const { socket } = connect(bytes());
  await barriers().toBeGreaterThan(0);
  socket.resetAndDestroy();
  await abandoned().toBeGreaterThan(VALUE.length);
  release();
  await abandoned().toBe(0);
});

test("a call that starts after its HTTP client has left is counted", async () => {
  const { hold, connect, barriers, passFirstBarrier, abandoned } = await start(() => 16 * MIB);
  hold("flush");
  const { socket } = connect(txnWithUnknownToken());
  await barriers().toBe(1);
  socket.resetAndDestroy();
  await abandoned().toBeGreaterThan(0);
  passFirstBarrier();
  await barriers().toBe(2);
  await abandoned().toBeGreaterThan(VALUE.length);
});

/** A watch from a future revision waits for a read barrier. */
const watches = (count: number, key: string): string =>
  JSON.stringify({ create_request: { key: btoa(key), start_revision: 1_000 } }).repeat(count);

const WATCHES = watches(1_000, "k");

test.each([
  ["gRPC", () => http2(grpc(1, "Watch/Watch", Buffer.alloc(0), UNKNOWN_TOKEN))],
  [
    "etcd's gateway",
    () =>
      post("/v3/watch", `Authorization: unknown\r\nContent-Length: ${WATCHES.length}\r\n`, WATCHES),
  ],
])("a stream over %s that waits for its login counts as one small call", async (_name, bytes) => {
  const { hold, connect, barriers, abandoned, abandonedBytes } = await start(() => 16 * MIB);
  hold("flush");
  const { socket } = connect(bytes());
  await barriers().toBeGreaterThan(0);
  socket.resetAndDestroy();
  await abandoned().toBeGreaterThan(0);
  expect(await abandonedBytes()).toBeLessThan(10_000);
});

test("each abandoned watch of a stream counts with its own size", async () => {
  const { hold, connect, barriers, abandoned, abandonedBytes } = await start(() => 16 * MIB);
  hold("flush");
  const { socket } = connect(posted("/v3/watch", watches(20, VALUE)));
  await barriers().toBe(20);
  socket.resetAndDestroy();
  await abandoned().toBeGreaterThan(20 * VALUE.length);
  expect(await abandonedBytes()).toBeLessThan(40 * VALUE.length);
});

test("hellos whose clients have left are limited, and later hellos are still welcomed", async () => {
  const { node, hold, abandoned } = await start(() => 8 * MIB);
  hold("flush");
  for (let i = 0; i < 30; i++) {
    const socket = connectTcp(node.port, "127.0.0.1").on("error", () => {});
    let received = "";
    socket.on("data", (bytes: Buffer) => {
      received += bytes.toString("latin1");
    });
    socket.write(helloWithLeases(10_000));
    await expect.poll(() => received, QUICKLY).toContain("welcome");
    socket.resetAndDestroy();
  }
  await abandoned().toBeGreaterThan(MIB);
  await abandoned().toBeLessThan(8 * MIB);
});

test("cancelled gRPC transactions that await their turn are limited, and never run", async () => {
  const { node, reads, hold, connect, abandoned, refusals } = await start(() => 8 * MIB);
  const release = hold("flushLong");
  const { socket } = connect(http2());
  const handled = async (): Promise<number> => reads.expensive.size + (await refusals("request"));
  for (let sent = 1; sent <= 10; sent++) {
    const id = 2 * sent - 1;
    socket.write(grpcTxn(id, "v".repeat(500_000)));
    await expect.poll(handled, QUICKLY).toBe(sent);
    socket.write(frame(FRAME.reset, 0, id, CANCEL));
  }
  // Each transaction is charged twice its size, and a heavy client stops below three quarters.
  expect(reads.expensive.size).toBe(5);
  await abandoned().toBeGreaterThan(5_000_000);
  const put = await node.ask("PUT", "/v1/kv/k", { body: "a quiet client is served" });
  expect([put.status < 300, await refusals("eviction")]).toEqual([true, 0]);
  const readTxn = vi.spyOn(StateMachine.prototype, "readTxn");
  cleanUps.push(() => readTxn.mockRestore());
  release();
  await abandoned().toBe(0);
  expect(readTxn).not.toHaveBeenCalled();
});

test.each([
  ["/v1/kv/txn", { key: "k", target: "version", op: "=", to: 0 }, 503],
  ["/v3/kv/txn", { key: "aw==" }, 429],
])("a body for %s that grows beyond the budget is rejected", async (path, compare, status) => {
  const { node, hold, connect, barriers, abandoned } = await start(() => 2 * MIB);
  hold("flush");
  const calls = times(85, at => ({ id: at + 1, op: "kv.txn", params: txn(VALUE) }));
  const { socket } = connect(session(...calls.map(call => [call])));
  await barriers().toBe(calls.length);
  socket.resetAndDestroy();
  await abandoned().toBeGreaterThan(MIB);
  const body = JSON.stringify({ compare: times(128, () => compare) });
  const answer = await node.ask("POST", path, { body });
  expect([answer.status, answer.text]).toEqual([status, expect.stringContaining("memory budget")]);
});

test("a holder renews and releases, and probes pass, while abandoned calls fill the budget", async () => {
  const budget = { bytes: 8 * MIB };
  const { node, hold, connect, barriers, abandoned } = await start(() => budget.bytes);
  const call = (path: string, params: object) =>
    node.ask("POST", `/v1/${path}`, { body: JSON.stringify(params) });
  const { key, lease } = (await call("lock/acquire", { name: "l", ttlMs: 60_000 })).json;
  hold("flush");
  const calls = times(120, at => [{ id: at + 1, op: "kv.txn", params: txn(VALUE) }]);
  const { socket } = connect(session(...calls));
  await barriers().toBe(calls.length);
  socket.resetAndDestroy();
  await abandoned().toBeGreaterThan(2 * MIB);
  budget.bytes = 2 * MIB;
  // A scrape makes the budget read its size again.
  await node.ask("GET", "/metrics");
  const answers = [
    await call("kv/put", { key: "k", value: "v" }),
    await node.ask("GET", "/livez"),
    await call("lease/keepalive", { lease }),
    await call("lock/release", { key }),
  ];
  expect(answers.map(({ status }) => status)).toEqual([503, 200, 200, 200]);
});

test("a burst of 75 MB of small transactions succeeds if the budget has room", async () => {
  const { node, hold, barriers } = await start(() => 256 * MIB);
  const release = hold("flush");
  const socket = await Socket.hello(node.url);
  cleanUps.push(() => socket.cut());
  const calls = times(5_000, at => ({ id: at + 1, op: "kv.txn", params: txn(VALUE) }));
  for (let at = 0; at < calls.length; at += 100) socket.send(calls.slice(at, at + 100));
  await barriers().toBe(calls.length);
  release();
  await socket.answered(calls.length);
  expect(calls.filter(({ id }) => socket.answer(id)?.ok === undefined)).toHaveLength(0);
});
