/** Random requests to Holdfast and to a real etcd: all responses are the same except for ids. */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import type { Reply } from "../../src/etcd/v3/messages.js";
import { bytesOf } from "../../src/etcd/v3/values.js";
import { GrpcClient } from "../api/grpc-client.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { freePorts } from "../e2e/harness/ports.js";
import { until } from "../e2e/harness/until.js";
import { RealEtcd } from "./real-etcd.js";
import { type JsonRequest, randomRequests } from "./requests.js";

const REQUESTS = 250;

const MASKED = ["cluster_id", "member_id", "raft_term", "error", "details"];

/** Without ids and terms, which differ, and fields that only some versions of etcd have. */
function masked(answer: unknown, { body }: JsonRequest): unknown {
  const names = "keys_only" in body && body.keys_only === true ? [...MASKED, "lease"] : MASKED;
  return JSON.parse(
    JSON.stringify(answer, (name, value: unknown) => (names.includes(name) ? undefined : value)),
  );
}

async function ask(url: string, request: JsonRequest): Promise<unknown> {
  const { path, body } = request;
  const response = await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  return masked(await response.json(), request);
}

describe("compared with a real etcd", () => {
  let cluster: Cluster;
  let etcd: ChildProcess;
  let url: string;
  const directory = mkdtempSync(join(tmpdir(), "holdfast-etcd-"));

  beforeAll(async () => {
    const [client, peer] = (await freePorts(2)).map(port => `http://127.0.0.1:${port}`);
    url = client ?? "";
    const flags = [
      `--data-dir=${directory}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ];
    etcd = spawn(pathOf("etcd"), flags, { stdio: "ignore" });
    cluster = await Cluster.start(1);
    await until("etcd to be ready", async () => (await fetch(`${url}/health`)).ok);
  });
  afterAll(async () => {
    const ended = new Promise(resolve => etcd.once("close", resolve));
    etcd.kill("SIGKILL");
    await ended;
    rmSync(directory, { recursive: true, force: true });
    await cluster.close();
  });

  test("requests get the same responses", async () => {
    const seed = Number(process.env["SEED"] ?? 1);
    const [node] = cluster.nodes;
    for (const request of randomRequests(seed, REQUESTS)) {
      const [own, theirs] = await Promise.all([ask(node?.url ?? "", request), ask(url, request)]);
      expect({ request, answer: own }).toEqual({ request, answer: theirs });
    }
  });
});

const RANGE = new MessageType("RangeResponse");
const HASH = new MessageType("HashKVResponse");

/** What etcd has over gRPC alone, or since 3.7. */
async function largeReads(url: string): Promise<unknown[]> {
  const client = new GrpcClient(url);
  const answers: unknown[] = [];
  const ranges = [{ key: bytesOf("a") }, { key: bytesOf("\0"), range_end: bytesOf("\0") }];
  const options = [
    {},
    { limit: 1 },
    { limit: 2, sort_order: 1 },
    { limit: 30, keys_only: true },
    { count_only: true },
    { revision: 4 },
    { revision: 9, limit: 2 },
    { revision: 100_000 },
    { sort_order: 1, sort_target: 3 },
    { min_create_revision: 2 },
  ];
  for (const range of ranges) {
    for (const more of options) {
      const types = ["RangeRequest", "RangeStreamResponse"] as const;
      const path = "/etcdserverpb.KV/RangeStream";
      const { status, message, responses } = await client.ask(path, types, { ...range, ...more });
      const parts = responses.map(one =>
        RANGE.toJson(one.range_response as Reply<"RangeResponse">),
      );
      const kvs = parts.flatMap(part => ("kvs" in part ? (part.kvs as object[]) : []));
      const answer = { more, status, message: message ?? "", last: { ...parts.at(-1), kvs } };
      answers.push(masked(answer, { path, body: more }));
    }
  }
  for (const revision of [0, 1, 4, 9, 100_000]) {
    const types = ["HashKVRequest", "HashKVResponse"] as const;
    const path = "/etcdserverpb.Maintenance/HashKV";
    const { status, message, responses } = await client.ask(path, types, { revision });
    // The hashes themselves differ.
    const hashes = responses.map(one =>
      HASH.toJson({ ...(one as Reply<"HashKVResponse">), hash: 0 }),
    );
    answers.push(masked({ revision, status, message: message ?? "", hashes }, { path, body: {} }));
  }
  client.close();
  return answers;
}

test("streamed ranges and hashes are as those of etcd 3.7", async () => {
  const [etcd, cluster] = await Promise.all([
    RealEtcd.start("new", [], pathOf("new-etcd")),
    Cluster.start(1),
  ]);
  try {
    await etcd.ready();
    const urls = [cluster.nodes[0]?.url ?? "", etcd.url];
    for (const request of randomRequests(2, 60))
      await Promise.all(urls.map(url => ask(url, request)));
    for (const revision of [0, 5]) {
      if (revision > 0)
        await Promise.all(urls.map(url => ask(url, { path: "kv/compaction", body: { revision } })));
      const [own, theirs] = await Promise.all(urls.map(largeReads));
      expect(own).toEqual(theirs);
    }
  } finally {
    await Promise.all([etcd.close(), cluster.close()]);
  }
});
