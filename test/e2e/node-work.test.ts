/**
 * What a put, a lock cycle, a hand-over and a put over gRPC cost a node's process: log entries,
 * system calls that write (to its disk and to client sockets), and allocated memory. It is alone in
 * its cluster, so nothing is sent to peers; test/work/cluster.test.ts counts that. Finished
 * HTTP requests must also be freed by a collection of the young generation.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "holdfast-client";
import { H2CClient, Pool } from "undici";
import { expect, onTestFinished, test } from "vitest";
import { GrpcClient } from "../api/grpc-client.js";
import { EXACT, expectNoMoreWork, type Margin, type Work } from "../work/recorded.js";
import { freePorts } from "./harness/ports.js";
import { PROGRAMS } from "./harness/programs.js";
import { until } from "./harness/until.js";

/** The first operations also create a lease, and V8 compiles code and fills its tables. */
const WARM_UP = 100;
const BATCHES = 20;
const OPERATIONS = 10;
/**
 * Nothing is collected meanwhile, so that the heap grows by all that is allocated; and no code is
 * optimized, since that leaves some of it out, sooner or later.
 */
const NODE_FLAGS = [
  "--min-semi-space-size=256",
  "--max-semi-space-size=256",
  "--no-opt",
  "--no-maglev",
  "--expose-gc",
];

/** The values are recorded with this release of Node. */
const isRecordedNode = process.version.startsWith("v24.");
const MARGINS: Readonly<Record<string, Margin>> = {
  "log entries": EXACT,
  "writing system calls": EXACT,
  // Ordinary changes to the product move this figure by a few percent.
  "allocated bytes": { share: isRecordedNode ? 0.2 : 0.5, number: 0 },
};

interface NodeProcess {
  readonly url: string;
  readonly child: ChildProcess;
}

async function startNode(): Promise<NodeProcess> {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-work-"));
  const [client, peer] = await freePorts(2);
  const url = `http://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  const child = spawn(
    process.execPath,
    [
      ...NODE_FLAGS,
      `--import=${join(import.meta.dirname, "harness/heap-probe.js")}`,
      PROGRAMS.server,
      "--name=n1",
      `--data-dir=${join(directory, "n1")}`,
      `--listen-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-cluster=n1=${peerUrl}`,
      "--log-level=warn",
    ],
    { stdio: ["ignore", "inherit", "inherit", "ipc"] },
  );
  const ended = once(child, "close");
  onTestFinished(async () => {
    child.kill();
    await ended;
    rmSync(directory, { recursive: true, force: true });
  });
  await until("the node serves", async () => (await fetch(`${url}/readyz`)).ok);
  return { url, child };
}

async function heapOf({ child }: NodeProcess, question = "heap"): Promise<number> {
  child.send(question);
  return (await once(child, "message"))[0] as number;
}

const writesOf = ({ child }: NodeProcess): number =>
  Number(/^syscw: (\d+)$/m.exec(readFileSync(`/proc/${child.pid}/io`, "utf8"))?.[1]);

async function entriesOf({ url }: NodeProcess): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^holdfast_applied_index (\d+)$/m.exec(metrics)?.[1]);
}

/**
 * Measures the work of one operation. The node's timers also allocate and write, and the busier the
 * machine is, the more of them fire during a series of operations. Each operation is therefore
 * measured separately, and the smallest measurement counts, because timers only add to it. The
 * probe of the heap costs one write and a constant number of bytes.
 */
async function count(node: NodeProcess, operation: () => Promise<unknown>): Promise<Work> {
  for (let i = 0; i < WARM_UP; i += 1) {
    await operation();
    await heapOf(node);
  }
  const entries: number[] = [];
  const writes: number[] = [];
  const bytes: number[] = [];
  for (let batch = 0; batch < BATCHES; batch += 1) {
    const firstEntry = await entriesOf(node);
    let before = { heap: await heapOf(node), writes: writesOf(node) };
    for (let i = 0; i < OPERATIONS; i += 1) {
      await operation();
      const after = { heap: await heapOf(node), writes: writesOf(node) };
      writes.push(after.writes - before.writes - 1);
      bytes.push(after.heap - before.heap);
      before = after;
    }
    entries.push((await entriesOf(node)) - firstEntry);
  }
  return {
    "log entries": Math.min(...entries) / OPERATIONS,
    "writing system calls": Math.min(...writes),
    "allocated bytes": Math.min(...bytes),
  };
}

test.runIf(existsSync("/proc/self/io"))(
  "a put, a lock cycle, a hand-over and a put over gRPC take no more work than recorded",
  async () => {
    const node = await startNode();
    const hf = connect(node.url, { timeoutMs: 60_000 });
    const grpc = new GrpcClient(node.url);
    onTestFinished(async () => {
      grpc.close();
      await hf.close();
    });
    const value = "v".repeat(32);
    const bytes = new TextEncoder().encode(value);
    const own = hf.lock("own");
    const hot = hf.lock("hot");
    let held = await hot.acquire();
    const counted = {
      "a put": await count(node, () => hf.kv.put("key", value)),
      "a lock cycle": await count(node, async () => (await own.acquire()).release()),
      "a hand-over": await count(node, async () => {
        const next = hot.acquire();
        await held.release();
        held = await next;
      }),
      "a put over gRPC": await count(node, async () => {
        const types = ["PutRequest", "PutResponse"] as const;
        const answer = await grpc.ask("/etcdserverpb.KV/Put", types, { key: bytes, value: bytes });
        expect(answer.status).toBe("0");
      }),
    };
    const file = join(import.meta.dirname, "node-work.json");
    expectNoMoreWork(file, counted, measure => MARGINS[measure] as Margin);
  },
);

/** A Map or Set keeps only the entries that it holds when it replaces its table. */
const CONCURRENT = 24;
const ROUNDS = 8;
/** A header that makes a surviving request stand out from what its operation stores. */
const PADDING = { padding: "x".repeat(12_000) };
/** A single Set on the path of a request keeps more than twice this share. */
const MAX_SURVIVING_SHARE = 0.3;

type Headers = Readonly<Record<string, string>>;
type Operation = (headers: Headers) => Promise<unknown>;

/** Returns the share of the requests that only a full collection can free. */
async function survivingShare(node: NodeProcess, operation: Operation): Promise<number> {
  const grownBy = async (headers: Headers): Promise<number> => {
    const before = await heapOf(node, "survivors");
    const work = async (): Promise<void> => {
      for (let round = 0; round < ROUNDS; round += 1) await operation(headers);
    };
    await Promise.all(Array.from({ length: CONCURRENT }, work));
    return (await heapOf(node, "survivors")) - before;
  };
  // The first batch compiles code and opens connections.
  await grownBy({});
  // A table can grow or a full collection can run during a batch, so both are measured twice.
  const plain = Math.max(await grownBy({}), await grownBy({}));
  const padded = Math.min(await grownBy(PADDING), await grownBy(PADDING));
  return (padded - plain) / (CONCURRENT * ROUNDS * PADDING.padding.length);
}

test("finished HTTP requests do not reach the old generation", async () => {
  const node = await startNode();
  const http1 = new Pool(node.url, { connections: CONCURRENT });
  const http2 = new H2CClient(node.url, { pipelining: CONCURRENT });
  onTestFinished(async () => void (await Promise.all([http1.close(), http2.close()])));
  const send = async (
    [method, path, params]: readonly [string, string, object?],
    headers: Headers = {},
    over: Pool | H2CClient = http1,
  ) => {
    const body = params === undefined ? null : JSON.stringify(params);
    const options = { method, path, body, headers, idempotent: true, blocking: false };
    const response = await over.request(options);
    expect(response.statusCode).toBeLessThan(300);
    return (await response.body.json()) as Record<string, string>;
  };
  const post = (path: string, params: object, over?: H2CClient) => (headers: Headers) =>
    send(["POST", path, params], headers, over);
  const { lease } = await send(["POST", "/v1/lease/grant", { ttlMs: 600_000 }]);
  const acquire = post("/v1/lock/acquire", { name: "hot", lease, waitMs: -1 });
  const operations: Record<string, Operation> = {
    "a put": post("/v1/kv/put", { key: "key", value: "v" }),
    "a put over HTTP/2": post("/v1/kv/put", { key: "key", value: "v" }, http2),
    "a keep-alive": post("/v1/lease/keepalive", { lease }),
    "an expensive read": post("/v1/lock/list", {}),
    "a hand-over": async headers =>
      send(["POST", "/v1/lock/release", { key: (await acquire(headers)).key }]),
    "a claim that waits": post("/v1/queue/claim", { name: "empty", lease, waitMs: 1 }),
    "a put in etcd's gateway": post("/v3/kv/put", { key: "a2V5", value: "dg==" }),
    "a read in etcd's gateway": post("/v3/kv/range", { key: "a2V5" }),
    "a put in etcd's v2 API": headers => send(["POST", "/v2/keys/queue?value=v"], headers),
  };
  const shares: Record<string, number> = {};
  for (const [name, operation] of Object.entries(operations))
    shares[name] = await survivingShare(node, operation);
  expect(Object.entries(shares).filter(([, share]) => share > MAX_SURVIVING_SHARE)).toEqual([]);
});
