/** How much work one log entry can cause on every node, counted instead of timed. */
import { expect, test } from "vitest";
import { Writer } from "../../src/base/codec.js";
import { nodeBytes as bytes } from "../../src/server/ports/index.js";
import {
  type Command,
  type CommandResult,
  ENTRY_WORK,
  EntryBuilder,
  encodeCommand,
  estimateWork,
  type TxnStep,
} from "../../src/state/index.js";
import { Driver, type Step } from "./driver.js";

const code = (result: CommandResult) => (result.kind === "refused" ? result.code : result.kind);
const results = (driver: Driver, commands: readonly Command[]): CommandResult[] =>
  driver
    .apply(...commands.map((command): Step => ({ command })))
    .flatMap(event => (event.event === "answer" ? [event.result] : []));

const newest: Command = {
  kind: "kv.txn",
  compare: [],
  success: [
    {
      op: "range",
      query: { span: { from: "u/", to: "u0" }, sortBy: "modRevision", descending: true, limit: 1 },
    },
  ],
  failure: [],
};

function filled(keys: number): Driver {
  const driver = new Driver();
  for (let done = 0; done < keys; done += 1_000)
    results(
      driver,
      Array.from({ length: 1_000 }, (_, i) => ({
        kind: "kv.put",
        key: `u/${done + i}`,
        value: "",
      })),
    );
  return driver;
}

test("transactions that read many keys are refused once the work budget of their entry is used up", () => {
  const driver = filled(30_000);
  const lock: Command = {
    kind: "lock.acquire",
    name: "jobs/42",
    lease: { id: "a1", ttlMs: 5_000 },
    wait: true,
  };
  const answers = results(driver, [...Array.from({ length: 20 }, () => newest), lock]);
  expect(answers.map(code)).toEqual(["txn", "txn", ...Array(18).fill("STATE_FULL"), "granted"]);
  expect(answers[2]).toMatchObject({ details: { work: 60_000 } });
  expect(code(driver.do(newest))).toBe("txn");
});

test("the leader gives commands that read many keys entries of their own", () => {
  const driver = filled(30_000);
  const writer = new Writer(bytes);
  const encoded = (command: Command): Uint8Array =>
    encodeCommand(
      writer,
      command,
      { boot: 1, number: 1 },
      null,
      estimateWork(driver.machine.state, command),
    );
  const builder = new EntryBuilder(bytes);
  const hasRoomFor = (command: Command) => builder.hasRoomFor(builder.headOf(encoded(command)));
  builder.begin(1, 1, driver.format);
  expect(hasRoomFor(newest)).toBe(true);
  builder.add(encoded(newest));
  expect(hasRoomFor(newest)).toBe(false);
  expect(hasRoomFor({ kind: "kv.put", key: "k", value: "v" })).toBe(true);
});

test("leases that expire together are spread over entries", () => {
  const driver = new Driver();
  const leases = Array.from({ length: 4_000 }, (_, i) => (i + 4_096).toString(16));
  results(
    driver,
    leases.map(id => ({
      kind: "lock.acquire",
      name: `m/${id}`,
      lease: { id, ttlMs: 5_000 },
      wait: true,
    })),
  );
  let entries = 0;
  for (let left = leases; left.length > 0; entries++) {
    const ended = driver.do({ kind: "lease.expire", leases: left, asOfIndex: 100 });
    const count = ended.kind === "leasesExpired" ? ended.count : 0;
    expect(count).toBeLessThan(1_000);
    left = left.slice(count);
  }
  expect(entries).toBeLessThan(8);
});

test("a semaphore's many holders are not asked again and again in one entry", () => {
  const driver = new Driver();
  results(
    driver,
    Array.from({ length: 1_000 }, (_, i) => ({
      kind: "lock.acquire",
      name: "m",
      lease: { id: (i + 4_096).toString(16), ttlMs: 5_000 },
      mode: "permit",
      permits: 1_000,
      wait: true,
    })),
  );
  const ask: Command = { kind: "lock.yield", grant: { name: "m" }, graceMs: 1 };
  const answers = results(
    driver,
    Array.from({ length: 50 }, () => ask),
  );
  expect(answers.filter(({ kind }) => kind === "yieldAsked")).toHaveLength(5);
});

test("what ends with a lock is counted, whichever command ends it", () => {
  const driver = new Driver();
  const locks = ["l1", "l2"].map((name, at) => {
    const id = `a${at}`;
    const held = driver.do({ kind: "lock.acquire", name, lease: { id, ttlMs: 9_000 }, wait: true });
    const put = (key: string): TxnStep => ({ op: "put", key, value: "", lease: id });
    const below = (key: string): TxnStep => ({ op: "put", key, value: "" });
    const all = Array.from({ length: 100 }, (_, i) =>
      at === 0 ? put(`${id}${i}`) : below(`d/${i}`),
    );
    if (at === 1) all.push({ ...put("d/"), isDirectory: true } as TxnStep);
    driver.do({ kind: "kv.txn", compare: [], success: all, failure: [] });
    return { id, key: held.kind === "granted" ? held.grant.key : "" };
  });
  const work = (command: Command) => estimateWork(driver.machine.state, command);
  for (const { id, key } of locks) {
    expect(work({ kind: "lock.release", grant: { key } })).toBeGreaterThan(4_000);
    expect(work({ kind: "lock.break", grant: { key } })).toBeGreaterThan(4_000);
    expect(work({ kind: "kv.delete", span: { key } })).toBeGreaterThan(4_000);
    expect(work({ kind: "kv.delete", span: { from: key, to: null } })).toBeGreaterThan(4_000);
    expect(work({ kind: "lease.revoke", lease: id })).toBeGreaterThan(4_000);
  }
  const [{ key } = { key: "" }] = locks;

  driver.do({ kind: "lock.release", grant: { key } });
  expect(driver.machine.workOfEntry).toBeGreaterThan(4_000);
  const one = driver.do({
    kind: "lock.acquire",
    name: "l3",
    lease: { id: "b", ttlMs: 9_000 },
    wait: true,
  });
  const grant = { key: one.kind === "granted" ? one.grant.key : "" };
  expect(work({ kind: "lock.release", grant })).toBe(0);
});

test("an entry holds few requests for many locks, and a single lock needs no estimate", () => {
  const { state } = new Driver().machine;
  const single = { kind: "lock.acquire", name: "0", lease: "1", wait: true } as const;
  const names = Array.from({ length: 64 }, (_, n) => `${n}`);
  expect(estimateWork(state, single)).toBe(0);
  expect(estimateWork(state, { ...single, names })).toBeGreaterThan(ENTRY_WORK / 10);
});
