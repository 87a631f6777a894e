/** Who gives way when the memory budget runs out, and how large the budget is. */
import { expect, test } from "vitest";
import { ClientMemory } from "../../src/server/client-memory.js";
import { type Account, CallCharge } from "../../src/transport/memory/account.js";
import { MemoryBudget } from "../../src/transport/memory/budget.js";
import { times } from "./hogs.js";

const [KIB, MIB] = [1024, 1024 * 1024];

function budgetOf(sizeBytes: number) {
  const budget = new MemoryBudget({ sizeBytes: () => sizeBytes });
  const holding = (address: string, bytes: number, isAnonymous = false): Account => {
    const account = budget.open(address, isAnonymous);
    account.charge(bytes);
    return account;
  };
  return { budget, holding };
}

function sizing(stateBytes: number): ClientMemory {
  const clock = { monotonicMs: () => 0, wallMs: () => 0, after: () => () => {} };
  return new ClientMemory(256 * MIB, clock, () => stateBytes);
}

test("behind one address, only the connection that holds the most is rejected", () => {
  const { holding } = budgetOf(100 * MIB);
  const accounts = [70 * MIB, 6 * MIB, 0].map(bytes => holding("proxy", bytes));
  expect(accounts.map(account => account.admits(KIB))).toEqual([false, true, true]);
  expect(accounts.some(({ isEvicted }) => isEvicted)).toBe(false);
});

test("a client cannot take the memory of others by spreading over many connections", () => {
  const { holding } = budgetOf(100 * MIB);
  const spread = times(80, () => holding("greedy", MIB));
  const other = holding("other", 5 * MIB);
  expect([spread[0]?.admits(KIB), other.admits(5 * MIB)]).toEqual([false, true]);
  other.charge(5 * MIB);
  expect(other.isEvicted).toBe(false);
  expect(spread.filter(({ isEvicted }) => isEvicted)).toHaveLength(3);
});

test("quiet connections are never evicted, and may still send keep-alives when they fill the budget", () => {
  const { holding } = budgetOf(10 * MIB);
  const quiet = times(320, () => holding("proxy", 32 * KIB));
  expect(quiet.some(({ isEvicted }) => isEvicted)).toBe(false);
  expect([quiet[0]?.admits(KIB), quiet[0]?.admits(KIB, "keepAlive")]).toEqual([false, true]);
});

test("an HTTP/2 connection loses its largest stream, and never a stream of keep-alives alone", async () => {
  const { holding } = budgetOf(8 * MIB);
  const connection = holding("proxy", 0);
  const evicted: string[] = [];
  for (const [name, bytes] of [
    ["keep-alives", 4],
    ["large", 2],
    ["small", 1.5],
  ] as const) {
    const stream = connection.openPart(true);
    stream.spare(name === "keep-alives");
    stream.onEvicted = () => void evicted.push(name);
    stream.charge(bytes * MIB);
  }
  expect(evicted).toEqual([]);
  await Promise.resolve();
  expect([evicted, connection.isEvicted, connection.bytes]).toEqual([["large"], false, 5.5 * MIB]);
});

test("evicting thousands of streams at once does not search all streams for each of them", () => {
  const { holding } = budgetOf(100 * MIB);
  const connection = holding("proxy", 0);
  let reads = 0;
  const [watched] = times(2_000, at => {
    const stream = connection.openPart(true);
    stream.charge(at === 0 ? 8 * KIB : 40 * KIB);
    return stream;
  });
  const count = (): number => {
    reads += 1;
    return 8 * KIB;
  };
  Object.defineProperty(watched, "bytes", { get: count });
  holding("other", 40 * MIB);
  expect(connection.bytes).toBeLessThan(48 * MIB);
  expect(reads).toBeLessThan(50);
});

test("10,000 clients behind one address can say hello with a heap of 256 MiB and 60 MiB of state", () => {
  const { budget, holding } = budgetOf(sizing(60 * MIB).sizeBytes());
  const greedy = holding("greedy", 60 * MIB);
  const fleet = times(10_000, () => {
    if (greedy.isEvicted) greedy.close();
    return budget.connect("proxy") ? holding("proxy", KIB, true) : null;
  });
  expect(fleet.filter(account => account === null || account.isEvicted)).toEqual([]);
  for (const account of fleet) budget.identified(account as Account);
  expect(budget.usage().used).toMatchObject({ anonymous: 0, requests: 10_000 * KIB });
});

test("the budget shrinks as the state grows, also if the state takes more heap than it counts", () => {
  const mib = (memory: ClientMemory): number => Math.round(memory.sizeBytes() / MIB);
  expect([0, 129, 500].map(state => mib(sizing(state * MIB)))).toEqual([128, 77, 32]);
  const memory = sizing(60 * MIB);
  memory.measured(200 * MIB, 30 * MIB);
  expect(mib(memory)).toBe(60);
});

/** Returns a call whose connection has closed. */
function abandon(account: Account): CallCharge {
  const call = new CallCharge(account, account.bytes);
  call.keep();
  account.close();
  return call;
}

test("abandoned calls reject heavy clients first, then quiet clients, then releases", () => {
  const { budget, holding } = budgetOf(100 * MIB);
  const [quiet, heavy] = [holding("quiet", 0), holding("heavy", MIB)];
  const admitted = (): boolean[] => [
    heavy.admits(KIB),
    quiet.admits(KIB),
    quiet.admits(KIB, "lasting"),
    heavy.admits(KIB, "release"),
    quiet.admits(KIB, "release"),
    heavy.admits(KIB, "frame"),
    heavy.admits(KIB, "keepAlive"),
  ];
  const calls: CallCharge[] = [];
  const rejected = [70, 10, 25, 10].map(mebibytes => {
    calls.push(abandon(holding("gone", mebibytes * MIB)));
    return admitted().indexOf(true);
  });
  expect(rejected).toEqual([0, 1, 3, 5]);
  expect(admitted().slice(5)).toEqual([true, true]);
  heavy.charge(MIB);
  expect(heavy.isEvicted).toBe(false);
  for (const call of calls) call.drop();
  expect(budget.usedBytes).toBe(heavy.bytes);
});

test("beside abandoned calls, even the smaller heavy clients leave room for quiet clients", () => {
  const { holding } = budgetOf(100 * MIB);
  const [quiet, smaller] = [holding("a", 0), holding("b", MIB), holding("c", 9 * MIB)];
  abandon(holding("gone", 70 * MIB));
  expect(smaller.admits(KIB)).toBe(true);
  abandon(holding("gone", 10 * MIB));
  expect([smaller.admits(KIB), quiet.admits(KIB)]).toEqual([false, true]);
});

test("a stream that is closed twice leaves its call counted once", () => {
  const { budget, holding } = budgetOf(100 * MIB);
  const stream = holding("a", 0).openPart(true);
  stream.charge(MIB);
  abandon(stream);
  stream.close();
  expect(budget.usedBytes).toBe(MIB);
});

test("the abandoned calls of anonymous clients stay in their share until they are dropped", () => {
  const { budget, holding } = budgetOf(128 * MIB);
  const accounts = times(2, () => holding("anonymous", 0, true));
  const calls = accounts.map(account => {
    account.charge(9 * MIB);
    return abandon(account);
  });
  const [anonymous, known] = [holding("a", 0, true), holding("b", 0)];
  expect([anonymous.admits(KIB), known.admits(MIB)]).toEqual([false, true]);
  expect([anonymous.admitsDecoded("normal"), known.admitsDecoded("normal")]).toEqual([false, true]);
  for (const account of accounts) budget.identified(account);
  for (const call of calls) call.drop();
  expect(anonymous.admits(KIB)).toBe(true);
});

test("without abandoned calls, a request that was admitted runs in a crowded budget", () => {
  const account = budgetOf(100 * MIB).holding("a", 80 * MIB);
  expect([account.admits(0), account.admitsDecoded("normal")]).toEqual([false, true]);
});
