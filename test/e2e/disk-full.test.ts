/**
 * The leader's disk is filled by other programs: the node stops with a remedy, the others continue,
 * nothing acknowledged is lost; with free space it returns.
 */
import { appendFileSync, readdirSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "./harness/cluster.js";
import { mountSmallDisk, unmountSmallDisks } from "./harness/small-disk.js";
import { PATIENT } from "./harness/workers.js";
import { Writer } from "./harness/writer.js";

/** Three segments of 8 MiB and some space. */
const DISK_BYTES = 32 * 1024 * 1024;
/** More log than fits into the present segment, so that the next one is needed. */
const VALUE = "x".repeat(1024 * 1024);

let cluster: Cluster;
let problem: string | null = null;

beforeAll(async () => {
  cluster = await Cluster.plan();
  for (const node of cluster.nodes) problem ??= mountSmallDisk(node.dataDirectory, DISK_BYTES);
  if (problem !== null) return;
  for (const node of cluster.nodes) node.start();
  await cluster.ready();
});
afterAll(async () => {
  for (const node of cluster.nodes) await node.kill();
  unmountSmallDisks();
  await cluster.close();
});

const filler = (node: Node): string => join(node.dataDirectory, "something-else");

/** Uses all remaining space, like other programs on the same disk. */
function fill(node: Node): void {
  const { bavail, bsize } = statfsSync(node.dataDirectory);
  appendFileSync(filler(node), Buffer.alloc(bavail * bsize));
}

const partsOf = (node: Node): string[] =>
  readdirSync(node.dataDirectory).filter(name => name.endsWith(".part"));

/** Whether the next segment is prepared, and nothing else is in progress. */
const isPrepared = (node: Node): boolean => {
  const segments = readdirSync(node.dataDirectory).filter(name => name.startsWith("segment-"));
  return segments.length >= 2 && partsOf(node).length === 0;
};

const lastLine = (node: Node): string => node.log().trimEnd().split("\n").at(-1) ?? "";

test("a full disk stops the leader with a reason, the others continue, and with free space it returns with all data", async ({
  skip,
}) => {
  if (problem !== null) skip(problem);
  const leader = await cluster.leader();
  const others = cluster.others(leader);
  const writer = new Writer(cluster.endpoints, "full/");
  await writer.more(20);
  // A node prepares the next segment only after it has used some of the current segment.
  await leader.post("/v1/kv/put", { key: "full/ballast", value: VALUE });
  await cluster.until("its next segment to be prepared", () => isPrepared(leader));
  fill(leader);
  const atMs = performance.now();
  // Until the prepared segment is in use, and the next one cannot be created.
  for (let i = 0; leader.running; i++) {
    await others[0]?.post("/v1/kv/put", { key: "full/ballast", value: VALUE });
    expect(i).toBeLessThan(500);
  }
  expect(await leader.exit).toBe(1);
  expect(lastLine(leader)).toMatch(
    /holdfast: DISK_FULL: .*the device is full.*Free space on the device and start the node again/,
  );
  expect(lastLine(leader)).toContain(leader.dataDirectory);
  await cluster.leader(others);
  await writer.more(20);
  const gapMs = writer.acknowledged.longestGapMs(atMs);
  console.log(`leader's disk full: ${gapMs.toFixed(0)} ms without service`);

  // Restarted without more space, not even that of the unfinished segment, it fails in the same
  // way.
  for (const part of partsOf(leader)) rmSync(join(leader.dataDirectory, part));
  fill(leader);
  leader.start();
  expect(await leader.exit).toBe(1);
  expect(lastLine(leader)).toContain("holdfast: DISK_FULL: ");
  await writer.more(20);

  rmSync(filler(leader));
  leader.start();
  await cluster.until("it to be ready", () => leader.ready());
  await writer.more(20);
  expect(await writer.stop()).toEqual([]);
  // From its own state, once it has caught up.
  const client = connect(leader.url, PATIENT);
  const stored = new Map<string, string>();
  for await (const { key, value } of client.kv.list({ prefix: "full/" })) stored.set(key, value);
  await client.close();
  expect(writer.acknowledged.missingFrom(stored)).toEqual([]);
});
