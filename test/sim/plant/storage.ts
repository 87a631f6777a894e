/** Bugs in the write-ahead log. */
import { type Bug, scenario } from "./bug.js";

/** Batches of many sectors, and power failures while they are written. */
const STORMY_BULK = {
  ...scenario("powerStorm"),
  workloads: ["bulk", "bulk", "bulk", "bulk", "bulk", "bulk", "appender"],
};

export const STORAGE: readonly Bug[] = [
  {
    name: "an unreadable log counts as its end",
    file: "dist/storage/segment-file.js",
    find: "const read = yield* value(end => file.read(bytes, 0, end));",
    replace: `let read = 0;
        try {
            read = yield* value(end => file.read(bytes, 0, end));
        } catch {}`,
    withinSeeds: 80,
    why: "after a single disk error a node continues without acknowledged entries, or reports damage",
  },
  {
    name: "a truncated log counts as torn",
    file: "dist/storage/log-reader.js",
    find: "if (!reachesEnd || bytes.length >= sizeBytes)",
    replace: "if (true)",
    withinSeeds: 30,
    why: "a member that has lost acknowledged entries forms a majority with a lagging member",
    by: /has lost acknowledged writes|LOG_CONFLICT/,
    overrides: { scenario: "damagedDisk" },
  },
  {
    name: "a member follows a leader that contradicts its committed log",
    file: "dist/raft/replication/conflict.js",
    find: "if (entry === null)",
    replace: "if (true)",
    withinSeeds: 30,
    why: "after a lost write, two ready members keep different states",
    by: /different histories/,
    overrides: { scenario: "damagedDisk" },
  },
  {
    name: "segments are never removed",
    file: "dist/storage/wal.js",
    find: "return second !== undefined && second.startIndex <= index ? (this.#places[0] ?? null) : null;",
    replace: "return null;",
    withinSeeds: 10,
    why: "the disk fills up with entries that snapshots cover",
    by: /segments of/,
    overrides: { calm: true, settings: { segmentKiB: 16, snapshotAfterBytes: 3_000 } },
  },
  {
    name: "a damaged segment is never left",
    file: "dist/storage/wal.js",
    find: "this.#abandoned = sequence;",
    replace: "",
    withinSeeds: 1,
    why: "an idle node keeps a damaged segment, and cannot start again",
    by: /has not repaired/,
    overrides: { scenario: "latentDamage" },
  },
  {
    name: "a snapshot of the same index does not replace a damaged snapshot",
    file: "dist/storage/durable-storage.js",
    find: "this.isSnapshotDamaged && metadata.index",
    replace: "false && metadata.index",
    withinSeeds: 1,
    why: "an idle node keeps a damaged snapshot",
    by: /has not repaired/,
    overrides: { scenario: "latentDamage" },
  },
  {
    name: "batches that are written during a verification count as damage",
    file: "dist/storage/verifier.js",
    find: "Math.max(at, reach)",
    replace: "at",
    withinSeeds: 10,
    why: "a busy node reports a healthy disk",
    by: /reports damage on a healthy disk/,
    overrides: { calm: true, settings: { snapshotAfterBytes: 10_000, segmentKiB: 256 } },
  },
  {
    name: "a failed snapshot is never retried",
    file: "dist/replica/host/snapshots/snapshots.js",
    find: "this.#failedMs + backoffMs",
    replace: "this.#failedMs + 1e9",
    withinSeeds: 1,
    why: "the log grows until the disk is full",
    by: /stays long after a failed snapshot/,
    overrides: { scenario: "failedSnapshot" },
  },
  {
    name: "the last batch is truncated at every start",
    file: "dist/storage/scan.js",
    find: "return { chain, end: at, ending: classify(bytes, at, header) };\n        }",
    replace: `return { chain, end: at, ending: classify(bytes, at, header) };
        }
        if (at > HEAD_BYTES + 4096 && isZero(bytes, at + header.length, bytes.length)) {
            const ending = { kind: "torn", at, searchFrom: bytes.length, why: "planted" };
            return { chain, end: at, ending };
        }`,
    withinSeeds: 10,
    why: "the entries that were acknowledged last are lost at a start",
    overrides: scenario("powerStorm"),
  },
  {
    name: "a torn tail is truncated one batch too early",
    file: "dist/storage/scan.js",
    find: `let at = HEAD_BYTES;
    for (;;) {
        const header = readBatchHeader(bytes, at, salt, checksum);
        const crc = header === null ? null : readWholeBatch(bytes, at, header, checksum);
        if (header === null || crc === null) {
            return { chain, end: at, ending: classify(bytes, at, header) };
        }`,
    replace: `let at = HEAD_BYTES;
    let last = null;
    const taken = take;
    take = (at, header) => {
        if (last !== null) taken(last.at, last.header);
        last = { at, header, chain };
    };
    for (;;) {
        const header = readBatchHeader(bytes, at, salt, checksum);
        const crc = header === null ? null : readWholeBatch(bytes, at, header, checksum);
        if (header === null || crc === null) {
            const ending = classify(bytes, at, header);
            if (last !== null && ending.kind === "torn")
                return { chain: last.chain, end: last.at, ending: { ...ending, at: last.at } };
            if (last !== null) taken(last.at, last.header);
            return { chain, end: at, ending };
        }`,
    withinSeeds: 40,
    why: "entries acknowledged before the power failure are truncated, too",
    overrides: STORMY_BULK,
  },
  {
    name: "the batch's trailer is not checked",
    file: "dist/storage/batch.js",
    find: "return trailer.getUint32(8, true) === crc ? crc : null;",
    replace: "return crc;",
    withinSeeds: 40,
    why: "a torn batch is read as a valid one",
    // Where only a sector in the middle is missing does nothing but the checksum tell.
    overrides: STORMY_BULK,
  },
  {
    name: "the trailer of a synchronously written batch is not checked",
    file: "dist/storage/batch.js",
    find: "return trailer.getUint32(8, true) === crc ? crc : null;",
    replace: "return crc;",
    withinSeeds: 40,
    why: "a batch that was torn within the caller's turn is read as a valid one",
    overrides: { ...STORMY_BULK, settings: { synchronousBytes: 64 * 1024 } },
  },
  {
    name: "what was written counts as committed after a restart",
    file: "dist/log/persist-queue.js",
    find: "const committed = this.#commitIndex;",
    replace: "const committed = this.#storage.lastIndex;",
    withinSeeds: 30,
    why: "a restarted node applies entries that no majority has, and that the next leader replaces",
  },
];
