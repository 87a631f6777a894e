/**
 * A member whose files were damaged while it was stopped, in one way after the other: it stops with
 * the file, the position and a remedy, has served nothing, and has changed nothing; the others
 * continue. What a crash can leave is not damage, and it starts. (For a single node:
 * damage.test.ts.)
 */
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { type Client, connect, HoldfastError } from "holdfast-client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { DEFAULT_STORAGE_LIMITS } from "../../src/storage/contract.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { PATIENT } from "./harness/workers.js";
import { Writer } from "./harness/writer.js";

/** So that there are two snapshots, and a log of several segments of 8 MiB. */
const SNAPSHOT_AFTER_BYTES = 7 * 1024 * 1024;
/** Written to the log but, since its condition fails, not to the state. */
const BALLAST = "x".repeat(256 * 1024);
/** The writes only show that the other members continue, so a few per case are enough. */
const WRITE_EVERY_MS = 250;
const SECTOR = 512;
const LAST = "the very last one";

let cluster: Cluster;
let client: Client;
/** Started only when the others do not need this member any more. */
let writer: Writer;
let node: Node;
/** The stopped member's original directory. */
let pristine: string;
/** Committed before `LAST` was written. */
let indexBeforeLast: number;

beforeAll(async () => {
  cluster = await Cluster.start(3, [`--snapshot-after-bytes=${SNAPSHOT_AFTER_BYTES}`]);
  client = connect(cluster.endpoints, PATIENT);
  node = await cluster.follower();
  pristine = `${node.dataDirectory}.pristine`;
  await stopWithLongLog();
  cpSync(node.dataDirectory, pristine, { recursive: true });
});
afterAll(async () => {
  const lost = (await writer?.stop()) ?? [];
  await client?.close();
  await cluster?.close();
  expect(lost).toEqual([]);
});

const ballast = (): Promise<unknown> =>
  client.kv.put("absent", BALLAST, { ifRevision: "exists" }).catch(error => {
    if (!(error instanceof HoldfastError) || error.code !== "CONDITION_FAILED") throw error;
  });

const named = (form: RegExp): string[] =>
  readdirSync(node.dataDirectory)
    .filter(name => form.test(name))
    .sort()
    .map(name => join(node.dataDirectory, name));

const segments = (): string[] => named(/^segment-\d+$/);
const snapshots = (): string[] => named(/^snapshot-[\d-]+$/);
const identity = (): string => join(node.dataDirectory, "identity");

/** The segments in use. One is always prepared in advance, and empty. */
function used(): string[] {
  return segments().filter(file => {
    const bytes = readFileSync(file).subarray(SECTOR);
    return !bytes.equals(Buffer.alloc(bytes.length));
  });
}

const oldest = (): string => segments()[0] ?? "";
const newest = (): string => used().at(-1) ?? "";

function flip(file: string, at: number): void {
  const bytes = readFileSync(file);
  bytes[at] = (bytes[at] ?? 0) ^ 0x04;
  writeFileSync(file, bytes);
}

/** Changes a file to a later format: version, and its checksum. */
function age(file: string): void {
  const bytes = readFileSync(file);
  bytes.writeUInt32LE(bytes.readUInt32LE(8) + 1, 8);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 12)), 12);
  writeFileSync(file, bytes);
}

async function fill(): Promise<void> {
  while (segments().length < 4 || snapshots().length < 2) {
    await Promise.all(Array.from({ length: 4 }, ballast));
  }
}

/** While the third member is paused, only this one's acknowledgement can commit a write. */
async function acknowledgesLast(): Promise<void> {
  await cluster.until("the leader to have its word for the last entry", async () => {
    const leader = await cluster.leader(cluster.others(node));
    const third = cluster.others(node).find(one => one !== leader);
    await leader.post("/v1/kv/put", { key: "damage/before", value: "the last but one" });
    indexBeforeLast = (await leader.status()).commitIndex;
    third?.signal("SIGSTOP");
    try {
      const { status } = await leader.post("/v1/kv/put", { key: "damage/last", value: LAST });
      return status === 200;
    } finally {
      third?.signal("SIGCONT");
    }
  });
}

/** A log may end before the last entry of a snapshot: nothing is missing then. */
function isLastInSnapshot(): boolean {
  const [, index] = /snapshot-(\d+)-/.exec(snapshots().at(-1) ?? "") ?? [];
  if (index === undefined) throw new Error("the newest snapshot's name does not tell its index");
  return Number(index) > indexBeforeLast;
}

/** A node prepares the next segment only once it has filled a part of the current segment. */
function needsNextSegment(): boolean {
  const bytes = readFileSync(newest());
  return bytes.lastIndexOf(LAST) >= bytes.length * DEFAULT_STORAGE_LIMITS.nextAtShare;
}

/** Stops it while idle, with `LAST` only in its log and the next segment prepared. */
async function stopIdle(): Promise<void> {
  for (;;) {
    await acknowledgesLast();
    if (!needsNextSegment()) {
      await ballast();
      continue;
    }
    await cluster.until("the next segment to be prepared", () => {
      return segments().length > used().length && named(/\.part$/).length === 0;
    });
    expect(await node.stop()).toBe(0);
    if (!isLastInSnapshot()) break;
    node.start();
    await cluster.until("it to be ready", () => node.ready());
  }
}

/** A snapshot that is finished late can compact the log to one segment, which has no middle. */
async function stopWithLongLog(): Promise<void> {
  for (;;) {
    await fill();
    await stopIdle();
    if (used().length >= 2 && snapshots().length >= 2) break;
    node.start();
    await cluster.until("it to be ready", () => node.ready());
  }
}

function restore(): void {
  rmSync(node.dataDirectory, { recursive: true, force: true });
  cpSync(pristine, node.dataDirectory, { recursive: true });
}

/** Names and checksums of all files. */
const contents = (): [string, number][] =>
  readdirSync(node.dataDirectory)
    .sort()
    .map(name => [name, crc32(readFileSync(join(node.dataDirectory, name)))]);

/** Starts it; returns its exit code, its last line, and whether it ever answered a read. */
async function ends(): Promise<{ exit: unknown; said: string; served: boolean }> {
  let served = false;
  let isOver = false;
  node.start();
  const exit = node.exit.finally(() => {
    isOver = true;
  });
  await cluster.until("it to end, or to serve", async () => {
    const read = { key: "damage/last", consistency: "serializable" };
    const answer = await node.post("/v1/kv/get", read).catch(() => undefined);
    served = answer !== undefined && answer.status !== 503;
    return isOver || served;
  });
  if (served) await node.kill();
  const said = node.log().trimEnd().split("\n").at(-1) ?? "";
  return { exit: await exit, said, served };
}

interface Damage {
  readonly what: string;
  /** Damages a file, and returns the one that the node should name. */
  readonly damage: () => string;
  readonly code?: keyof typeof REMEDY;
  /** What else the message should contain; by default a position in the file. */
  readonly says?: RegExp;
}

const REMEDY = {
  WAL_DAMAGED: /Restore the whole directory .* or remove this member from the cluster/,
  FORMAT_TOO_NEW: /Start the version of Holdfast that wrote this directory, or a later one/,
};
const PLACE = /, offset \d+: /;
const MIDDLE = 4 * 1024 * 1024;
const TOO_NEW = { code: "FORMAT_TOO_NEW", says: /format version 2 is newer/ } as const;

const DAMAGES: Damage[] = [
  {
    what: "a bit of a segment's head",
    damage: () => damagedOld(oldest(), file => flip(file, 20)),
    says: /, offset 0: /,
  },
  {
    what: "a bit of a batch's head",
    damage: () => damaged(newest(), file => flip(file, SECTOR + 17)),
    says: /, offset 512: /,
  },
  {
    what: "a bit of an entry in an old segment",
    damage: () => damagedOld(oldest(), file => flip(file, MIDDLE)),
  },
  {
    what: "a bit of the last entry but one",
    damage: () => damaged(newest(), file => flip(file, readFileSync(file).indexOf("but one"))),
  },
  {
    what: "an old segment cut short",
    damage: () => damagedOld(oldest(), file => truncateSync(file, MIDDLE)),
  },
  {
    what: "the newest segment cut short, as in an incomplete copy",
    damage: () => {
      for (const file of segments()) if (file > newest()) rmSync(file);
      truncateSync(newest(), 9 * SECTOR);
      return node.dataDirectory;
    },
  },
  {
    what: "the newest segments gone",
    damage: () => {
      const file = newest();
      for (const each of segments()) if (each >= file) rmSync(each);
      return newest();
    },
    says: /the log ends here, but batch \d+ was on disk when the node last stopped/,
  },
  {
    what: "a segment gone from the middle",
    damage: () => damagedOld(segments()[1] ?? "", file => rmSync(file)),
    says: /missing/,
  },
  {
    what: "the newest segment gone",
    damage: () => damaged(newest(), file => rmSync(file)),
    says: /missing/,
  },
  {
    what: "all segments gone",
    damage: () => {
      for (const file of segments()) rmSync(file);
      return node.dataDirectory;
    },
    says: /missing|no log/,
  },
  {
    what: "both snapshots damaged",
    damage: () => {
      for (const file of snapshots()) flip(file, 3 * SECTOR);
      return snapshots()[0] ?? "";
    },
  },
  { what: "a bit of the identity", damage: () => damaged(identity(), file => flip(file, 18)) },
  {
    what: "the identity gone",
    damage: () => damaged(identity(), file => rmSync(file)),
    says: /missing/,
  },
  { what: "a segment of a later version", damage: () => damaged(newest(), age), ...TOO_NEW },
  {
    what: "a snapshot of a later version",
    damage: () => damaged(snapshots().at(-1) ?? "", age),
    ...TOO_NEW,
  },
  { what: "an identity of a later version", damage: () => damaged(identity(), age), ...TOO_NEW },
];

function damaged(file: string, act: (file: string) => void): string {
  act(file);
  return file;
}

/** The newest snapshot may cover an old segment, so the node must be made to need that segment. */
function damagedOld(segment: string, act: (file: string) => void): string {
  flip(snapshots().at(-1) ?? "", 3 * SECTOR);
  return damaged(segment, act);
}

/** Stopped, with all its files. After it has run, the copy lacks what it acknowledged since. */
async function intact(): Promise<void> {
  if (node.running) await stopIdle();
  else restore();
}

/** It starts, catches up, and has everything. */
async function startsAgain(): Promise<void> {
  node.start();
  await cluster.until("it to be ready", () => node.ready());
  await client.kv.put("damage/after", "written while it is back");
  for (const key of ["damage/last", "damage/after"]) {
    expect((await node.post("/v1/kv/get", { key })).status).toBe(200);
  }
}

/**
 * Zeroes the batch with the last entry and everything after it, as if they had never been written.
 */
function cutLast(): void {
  const file = newest();
  const bytes = readFileSync(file);
  let at = bytes.lastIndexOf(LAST);
  at -= at % SECTOR;
  while (bytes.toString("latin1", at, at + 4) !== "HFB1") at -= SECTOR;
  bytes.fill(0, at);
  writeFileSync(file, bytes);
}

test("a log whose end was removed without a trace: the other members notice it, and the node stops with a reason", async () => {
  restore();
  cutLast();
  // A killed node would not have written it.
  rmSync(join(node.dataDirectory, "log-end"));
  node.start();
  expect(await node.exit).toBe(1);
  const said = node.log().trimEnd().split("\n").at(-1) ?? "";
  expect(said).toMatch(
    /holdfast: MEMBER_REPLACED: .*(is an older copy|holds entry \d+, but its log ends at \d+)/,
  );
  expect(said).toMatch(/Restore the directory as it was when this node last ran/);
});

describe("it stops with a reason, has served nothing, and changes nothing", () => {
  beforeAll(() => {
    writer = new Writer(
      cluster.others(node).map(({ url }) => url),
      "damage/others/",
      WRITE_EVERY_MS,
    );
  });

  test.each(DAMAGES)("$what", async ({ damage, code = "WAL_DAMAGED", says = PLACE }) => {
    restore();
    const file = damage();
    const before = contents();
    const { exit, said, served } = await ends();
    expect(said).toContain(`holdfast: ${code}: `);
    expect(said).toContain(file);
    expect(said).toMatch(says);
    expect(said).toMatch(REMEDY[code]);
    expect([exit, served]).toEqual([1, false]);
    expect(contents()).toEqual(before);
    await writer.more(1);
  });

  test("another member's directory", async () => {
    const leader = await cluster.leader(cluster.others(node));
    const other = cluster.others(node).find(one => one !== leader) as Node;
    await other.stop();
    rmSync(node.dataDirectory, { recursive: true });
    cpSync(other.dataDirectory, node.dataDirectory, { recursive: true });
    other.start();
    await cluster.until("the other to be ready", () => other.ready());
    const { exit, said, served } = await ends();
    expect(said).toMatch(/holdfast: CONFIGURATION: .* holds the data of member n\d, but --name is/);
    expect([exit, served]).toEqual([4, false]);
  });
});

describe("it starts and catches up", () => {
  test("after its files were restored unchanged", async () => {
    restore();
    await startsAgain();
  });

  test("with the newest snapshot damaged, from the previous one and the log, and reports that", async () => {
    await intact();
    const file = snapshots().at(-1) ?? "";
    flip(file, 3 * SECTOR);
    await startsAgain();
    expect(node.log()).toContain("recovering from the previous snapshot and the log");
    expect(readdirSync(node.dataDirectory).filter(name => name.endsWith(".damaged"))).toHaveLength(
      1,
    );
  });

  test("with a batch half written as by a crash, its header still missing, and reports that", async () => {
    await intact();
    const bytes = readFileSync(newest());
    let end = bytes.length;
    while (bytes.subarray(end - SECTOR, end).every(byte => byte === 0)) end -= SECTOR;
    bytes.fill("half", end + SECTOR, end + 2 * SECTOR);
    writeFileSync(newest(), bytes);
    await startsAgain();
    expect(node.log()).toContain("discarded a torn batch that was never acknowledged");
  });
});
