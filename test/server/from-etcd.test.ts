/** The parts of `backup from-etcd` that need faults at exact moments, against a scripted etcd. */
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../src/etcd/client/client.js";
import { frame } from "../../src/etcd/grpc/frames.js";
import { RpcError, STATUS } from "../../src/etcd/grpc/status.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import type { Message } from "../../src/etcd/v3/messages.js";
import { byteString, bytesOf, numberOf } from "../../src/etcd/v3/values.js";
import { checkTarget, writeBackup } from "../../src/server/offline/from-etcd/backup-file.js";
import { type Copy, copyEtcd } from "../../src/server/offline/from-etcd/copy.js";
import { readBackup } from "../../src/server/offline/read-backup.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { StateImport } from "../../src/state/index.js";

const MIB = 1024 * 1024;
const COMPACTED = new RpcError(
  STATUS.outOfRange,
  "etcdserver: mvcc: required revision has been compacted",
);

interface Script {
  /** The size of each value, in key order. */
  readonly sizes: readonly number[];
  readonly clusterId?: number;
  /** Returns a fault for the page with this number, counted from 1. */
  readonly fault?: (page: number) => RpcError | "disconnect" | null;
}

/** Serves ranges over the keys of `script`. Each count of the keys advances the revision. */
async function scriptedEtcd({ sizes, clusterId = 1, fault = () => null }: Script): Promise<string> {
  const keys = sizes.map((size, at) => ({ key: `k${String(at).padStart(5, "0")}`, size }));
  let [revision, pages] = [10, 0];
  const range = (stream: ServerHttp2Stream, request: Message<"RangeRequest">): void => {
    const failure = request.count_only ? null : fault(++pages);
    if (failure === "disconnect") stream.session?.destroy();
    else if (failure !== null) respond(stream, failure);
    else {
      if (request.count_only) revision++;
      const rest = keys.filter(({ key }) => key >= byteString(request.key));
      const kvs = rest.slice(0, numberOf(request.limit)).map(({ key, size }) => ({
        key: bytesOf(key),
        value: Buffer.alloc(size),
        mod_revision: request.revision,
      }));
      const header = { cluster_id: clusterId, revision };
      const page = { header, kvs, count: rest.length, more: kvs.length < rest.length };
      respond(stream, new MessageType("RangeResponse").encode(page));
    }
  };
  const server = createServer({ maxSessionMemory: 1_000 });
  server.on("stream", (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => {});
    stream.once("data", (data: Buffer) => {
      if (!headers[":path"]?.endsWith("/Range")) respond(stream, new Uint8Array());
      else range(stream, new MessageType("RangeRequest").decode(data.subarray(5)));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function respond(stream: ServerHttp2Stream, outcome: Uint8Array | RpcError): void {
  const headers = { "content-type": "application/grpc" };
  if (outcome instanceof RpcError) {
    const status = { "grpc-status": outcome.code, "grpc-message": outcome.message };
    stream.respond({ ...headers, ...status }, { endStream: true });
    return;
  }
  stream.respond(headers, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
  stream.end(frame(outcome));
}

async function copied(scripts: readonly Script[], heapBytes = 1024 * MIB): Promise<Copy> {
  const endpoints: string[] = [];
  for (const script of scripts) endpoints.push(await scriptedEtcd(script));
  const times = { dialTimeoutMs: 60_000, silenceMs: 60_000, retryAfterMs: 0 };
  const etcd = new EtcdClient({ endpoints, tls: {}, login: null, ...times });
  const progress = { step: (): void => {}, note: (): void => {} };
  return copyEtcd(etcd, { heapBytes, progress }).finally(() => etcd.close());
}

const values = (count: number, size: number): number[] => Array<number>(count).fill(size);

describe("the copy", () => {
  const sizes = values(200, 1);

  test("starts again at a newer revision after a compaction, but not forever", async () => {
    const once = await copied([{ sizes, fault: page => (page === 2 ? COMPACTED : null) }]);
    expect(once).toMatchObject({ keys: 200, etcdRevision: 12 });
    await expect(copied([{ sizes, fault: () => COMPACTED }])).rejects.toMatchObject({
      code: "HISTORY_GONE",
    });
  });

  test("continues on the next member, unless that belongs to another cluster", async () => {
    const failing: Script = { sizes, fault: page => (page > 1 ? "disconnect" : null) };
    expect(await copied([failing, { sizes }])).toMatchObject({ keys: 200, etcdRevision: 11 });
    await expect(copied([failing, { sizes, clusterId: 2 }])).rejects.toThrow("different clusters");
    await expect(copied([failing])).rejects.toMatchObject({ name: "UnreachableError" });
  });

  test("requests fewer keys when large values follow small ones", async () => {
    const copy = await copied([{ sizes: [...values(16, 1), ...values(34, MIB)] }]);
    expect(copy.keys).toBe(50);
  });

  test("stops as soon as the data exceeds the heap", async () => {
    await expect(copied([{ sizes: values(1_000, MIB / 2) }], 32 * MIB)).rejects.toMatchObject({
      code: "STATE_FULL",
      message: expect.stringMatching(/^16 of etcd's 1000 keys .*max-old-space-size/),
    });
  });
});

describe("the file", () => {
  let directory: string;
  let file: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "holdfast-from-etcd-"));
    file = join(directory, "etcd.backup");
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  const source = { clusterId: "1", node: "etcd", version: "", members: [] };
  const header = { ...source, index: 1, revision: 7, wallMs: 0 };
  const write = (overwrites: boolean): Promise<number> =>
    writeBackup(file, overwrites, header, new StateImport(nodeBytes, 7, 0).finish().snapshot);

  test("replaces another file only on request, even if that appears during the copy", async () => {
    checkTarget(file, false);
    writeFileSync(file, "other");
    expect(() => checkTarget(file, false)).toThrow("--overwrite");
    await expect(write(false)).rejects.toMatchObject({ code: "FILE_EXISTS" });
    expect([readFileSync(file, "utf8"), readdirSync(directory)]).toEqual([
      "other",
      ["etcd.backup"],
    ]);
    expect(await write(true)).toBe(statSync(file).size);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(() => checkTarget(directory, true)).toThrow("not a regular file");
  });

  test("can be read when it is gzipped, and damage to the gzip data is named", async () => {
    await write(false);
    const plain = await readBackup(file);
    const packed = gzipSync(readFileSync(file));
    writeFileSync(file, packed);
    expect(await readBackup(file)).toMatchObject({ header, crc32: plain.crc32 });
    writeFileSync(file, packed.subarray(0, -20));
    await expect(readBackup(file)).rejects.toThrow("its gzip data is damaged");
  });

  const BBOLT = Buffer.concat([Buffer.alloc(16), Buffer.from("edda0ced02000000", "hex")]);
  test.each([
    ["an etcd snapshot", BBOLT, "it is an etcd snapshot"],
    ["a gzipped etcd snapshot", gzipSync(BBOLT), "it is an etcd snapshot"],
    ["a zip archive", Buffer.from("PK\x03\x04"), "compressed with zip"],
    ["UTF-16 text", Buffer.from("\ufeffHFBACKUP", "utf16le"), "PowerShell"],
  ])("is not confused with %s", async (_what, content, message) => {
    writeFileSync(file, content);
    await expect(readBackup(file)).rejects.toThrow(message);
  });
});
