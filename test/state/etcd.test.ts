/**
 * What entry format 3 adds for etcd's clients: compaction, puts that keep fields, larger limits.
 */
import { expect, test } from "vitest";
import { Writer } from "../../src/base/codec.js";
import { nodeBytes as bytes } from "../../src/server/ports/index.js";
import {
  type Command,
  type CommandResult,
  EntryBuilder,
  encodeCommand,
  leaseKeysOf,
  readHistory,
  readKey,
  type TxnStep,
} from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const put = (key: string, value = ""): Command => ({ kind: "kv.put", key, value });
const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});
const compact = (revision: number): Command => ({ kind: "kv.compact", revision });
const code = (result: CommandResult) => (result.kind === "refused" ? result.code : result.kind);

/** Applies a command as a leader writes it that knows of members with an older version. */
function doInFormat(driver: Driver, format: number, command: Command): CommandResult {
  const builder = new EntryBuilder(bytes);
  builder.begin(driver.nowMs, 0, format);
  builder.add(encodeCommand(new Writer(bytes), command, { boot: 7, number: 1 }, null));
  driver.applyBytes(builder.finish());
  const last = driver.recorder.take().at(-1);
  if (last?.event !== "answer") throw new Error("the last event must be the answer");
  return last.result;
}

test("compaction drops the history before a revision, which itself can still be read and watched", () => {
  const driver = new Driver();
  for (const value of ["1", "2", "3", "4"]) driver.do(put("k", value)); // revisions 2 to 5
  expect(driver.do(compact(4))).toEqual({ kind: "compacted", revision: 5 });
  const { machine } = driver;
  const all = { from: "", to: null };
  expect(readKey(machine.state, "k", 4)).toMatchObject({ record: { value: "3" } });
  expect(readKey(machine.state, "k", 3)).toMatchObject({ code: "HISTORY_GONE" });
  expect(machine.range({ span: all, revision: 3 })).toMatchObject({ code: "HISTORY_GONE" });
  expect(readHistory(machine.state, 3, "", null)).toMatchObject({
    code: "HISTORY_GONE",
    details: { oldestRevision: 4 },
  });
  const cursor = readHistory(machine.state, 4, "", null);
  const changes = "kind" in cursor ? cursor : cursor.next(9);
  expect(Array.isArray(changes) && changes.map(({ revision }) => revision)).toEqual([4, 5]);
  expect(code(driver.do(compact(4)))).toBe("HISTORY_GONE");
  expect(code(driver.do(compact(6)))).toBe("REVISION_IN_FUTURE");
  expect(code(driver.do(compact(5)))).toBe("compacted");
  const other = restored(machine, 100);
  expect(readKey(other.state, "k", 4)).toMatchObject({ code: "HISTORY_GONE" });
  expect(readKey(other.state, "k", 5)).toMatchObject({ record: { value: "4" } });
});

test("a compaction to the present revision keeps its changes, and fails only the second time", () => {
  const driver = new Driver();
  expect(code(driver.do(compact(1)))).toBe("compacted");
  driver.do(put("k"));
  expect(code(driver.do(compact(2)))).toBe("compacted");
  expect(code(driver.do(compact(2)))).toBe("HISTORY_GONE");
  expect("kind" in readHistory(driver.machine.state, 2, "", null)).toBe(false);
});

test("a put may keep the value or the lease that the key has", () => {
  const driver = new Driver();
  for (const lease of ["a", "b"]) driver.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
  const keep = { kind: "kv.put", key: "k", value: "" } as const;
  const missing = { code: "NO_SUCH_KEY", details: { key: "k", revision: 1 } };
  expect(driver.do({ ...keep, keepValue: true })).toMatchObject(missing);
  expect(driver.do(txn({ op: "put", key: "k", value: "1", keepLease: true }))).toMatchObject(
    missing,
  );
  driver.do({ ...put("k", "1"), lease: "a" } as Command);
  const now = () => readKey(driver.machine.state, "k");
  driver.do({ kind: "kv.put", key: "k", value: "2", keepLease: true });
  expect(now()).toMatchObject({ record: { value: "2", lease: "a", version: 2 } });
  driver.do({ ...keep, keepValue: true, lease: "b" });
  expect(now()).toMatchObject({ record: { value: "2", lease: "b", version: 3 } });
  driver.do(txn({ op: "put", key: "k", value: "", keepValue: true, keepLease: true }));
  expect(now()).toMatchObject({ record: { value: "2", lease: "b", version: 4 } });
  driver.do({ ...keep, keepValue: true });
  expect(now()).toMatchObject({ record: { value: "2", version: 5 } });
  expect(leaseKeysOf(driver.machine.state, "b", 9)).toEqual([]);
});

test("a key with a private lease keeps it, and ends with it", () => {
  const driver = new Driver();
  const lease = { id: "a", ttlMs: 5_000 };
  driver.do({ kind: "kv.put", key: "k", value: "1", lease });
  driver.do({ kind: "kv.put", key: "k", value: "2", keepLease: true });
  expect(driver.machine.state.leases.get("a")).toBeDefined();
  driver.do({
    kind: "kv.put",
    key: "k",
    value: "",
    keepValue: true,
    lease: { ...lease, id: "b" },
  });
  expect(driver.machine.state.leases.get("a")).toBeUndefined();
  driver.do({ kind: "lease.expire", leases: ["b"], asOfIndex: 99 });
  expect(readKey(driver.machine.state, "k")).toMatchObject({ record: null });
});

test("each branch of a transaction has 128 steps, less those of the branches around it", () => {
  const driver = new Driver();
  const steps = (length: number, prefix: string): TxnStep[] =>
    Array.from({ length }, (_, i) => ({ op: "put", key: `${prefix}${i}`, value: "" }));
  const both = { compare: [], success: steps(128, "a"), failure: steps(128, "b") };
  expect(code(driver.do({ kind: "kv.txn", ...both }))).toBe("txn");
  const nested = (length: number): TxnStep => ({
    op: "txn",
    txn: { compare: [], success: steps(length, "c"), failure: steps(length, "d") },
  });
  expect(code(driver.do(txn(...steps(99, "e"), nested(28))))).toBe("txn");
  expect(code(driver.do(txn(...steps(99, "e"), nested(29))))).toBe("INVALID_PARAMETER");
});

test("a put may create a key that ends in a past revision, which no append can create", () => {
  const driver = new Driver();
  driver.do(put("k"));
  const digits = (n: number) => String(n).padStart(20, "0");
  expect(code(driver.do(put(`log/${digits(2)}`)))).toBe("put");
  expect(code(driver.do(put(`log/${digits(4)}`)))).toBe("put");
  expect(code(driver.do(put(`log/${digits(6)}`)))).toBe("RESERVED_NAME");
  expect(driver.do({ kind: "kv.append", prefix: "log", value: "" })).toMatchObject({
    key: `log/${digits(5)}`,
  });
});

test("the larger limits apply from the first entry that every member reads", () => {
  const driver = new Driver({ maxKeysPerCommand: 7 });
  const large = put("k", "v".repeat(1_572_864));
  const long = { kind: "lease.grant", lease: "a", ttlMs: 9_000_000_000_000 } as const;
  const past = put(`log/${"1".padStart(20, "0")}`);
  expect(code(doInFormat(driver, 2, large))).toBe("VALUE_TOO_LARGE");
  expect(code(doInFormat(driver, 2, long))).toBe("INVALID_PARAMETER");
  expect(code(doInFormat(driver, 2, past))).toBe("RESERVED_NAME");
  for (const newer of [compact(1), { ...put("k"), keepLease: true } as Command]) {
    expect(code(doInFormat(driver, 2, newer))).toBe("INVALID_PARAMETER");
  }
  driver.machine = restored(driver.machine, 1_000);
  expect(code(driver.do(large))).toBe("put");
  expect(code(driver.do(long))).toBe("leaseGranted");
  expect(code(driver.do(past))).toBe("put");
  // A limit that was set explicitly is not replaced by a new default.
  expect(driver.machine.limits).toMatchObject({ maxKeysPerCommand: 7 });
  expect(restored(driver.machine, 100_000).limits).toEqual(driver.machine.limits);
});

test("previous records are returned as far as a response may contain them, by values and by keys", () => {
  const driver = new Driver({ maxRangeBytes: 100 });
  const remove = { kind: "kv.delete", span: { from: "a", to: "b" }, prev: true } as const;
  const inTxn = txn({ op: "delete", span: remove.span, prev: true });
  driver.do(put("a", "v".repeat(101)));
  for (const each of [remove, inTxn]) expect(code(driver.do(each))).toBe("RESULT_TOO_LARGE");
  driver.do(put("a"));
  driver.do(put(`a${"k".repeat(1_000)}`));
  for (const each of [remove, inTxn]) expect(code(driver.do(each))).toBe("RESULT_TOO_LARGE");
  expect(driver.do({ ...remove, prev: false })).toMatchObject({ deleted: 2 });
});
