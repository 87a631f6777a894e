/** While a node has no state, a write keeps its time limit and is never executed afterwards. */
import { describe, expect, test, vi } from "vitest";
import { API_LIMITS } from "../../../src/api/limits.js";
import { FairCalls } from "../../../src/api/overload/calls.js";
import type { Outcome } from "../../../src/replica/coordinator/index.js";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { CountedMemory } from "../counted-memory.js";
import { LIMIT_MS, LONG_LOAD_MS, lagging, type World } from "./lagging-node.js";

const PUT = { key: "k", value: "old" };

const codeOf = ({ outcome }: { readonly outcome: Outcome | null }): string | null =>
  outcome === null ? null : outcome.ok ? "ok" : outcome.failure.code;

/** One write for each kind of proposer. */
const writes = ({ client, lease }: World) => [
  client.call("kv.put", PUT),
  client.call("kv.put", PUT, { request: { client: "00112233445566aa", number: 1, low: 1 } }),
  client.call("lease.grant", { ttlMs: 60_000 }),
  client.call("lock.acquire", { name: "l", lease, waitMs: -1 }),
  client.call("lock.break", { name: "held", token: 1, force: true }),
  client.call("queue.claim", { name: "q", lease, waitMs: -1 }),
  client.call("queue.extend", { name: "q", token: 1 }),
  client.call("slot.claim", { job: "j", slot: 1, lease }),
  client.call("role.add", { role: "r" }),
];

/** Checks that the calls fail at the time limit, and that nothing is executed after the load. */
function failOnTime(world: World, calls: readonly { outcome: Outcome | null }[]): void {
  world.pass(LIMIT_MS - 200);
  expect(calls.map(codeOf)).toEqual(calls.map(() => null));
  world.pass(400);
  expect(calls.map(codeOf)).toEqual(calls.map(() => "UNAVAILABLE"));
  world.pass(LONG_LOAD_MS);
  world.end();
  expect(world.executed()).toEqual([]);
}

describe("during a long load, writes fail on time and are not executed", () => {
  test("if they arrive during the load", () => {
    const world = lagging();
    world.begin();
    world.pass(LONG_LOAD_MS);
    failOnTime(world, [...writes(world), world.client.call("cluster.transfer", {})]);
  });

  test("if they were waiting for a leader", () => {
    const world = lagging();
    const { term, leader } = world.s.log(2).leadership();
    world.s.log(2).see({ term, leader: null, serving: false });
    // A claim of a slot would otherwise wait for a read barrier first.
    world.core.reads.hasCaughtUp = true;
    const calls = writes(world);
    world.begin();
    world.s.log(2).see({ term, leader, serving: false });
    failOnTime(world, calls);
  });

  test("if they were waiting for a read barrier", () => {
    const world = lagging();
    const { client, s, key } = world;
    const { lease } = s.result(s.client(1).call("lease.grant", { ttlMs: 600_000 }));
    const calls = [
      client.call("kv.put", PUT, { knownLease: lease }),
      client.call("lock.break", { key }),
      client.call("job.request", { job: "j", slot: 1 }),
      client.call("job.define", { job: "j", cron: "0 0 3 1-7 * mon" }),
      client.call("slot.claim", { job: "j", slot: 1, lease }),
    ];
    world.begin();
    world.pass(LIMIT_MS + 200);
    expect(calls.map(codeOf)).toEqual(calls.map(() => "UNAVAILABLE"));
    world.end();
    expect(world.executed()).toEqual(["lease.grant"]);
  });

  test("if their password was being hashed", () => {
    const world = lagging();
    const { s, core, client } = world;
    const { hashPassword } = core.secrets;
    const hashing = vi.spyOn(core.secrets, "hashPassword").mockImplementation((password, done) => {
      s.loop.after(50, () => hashPassword(password, done));
    });
    const call = client.call("user.password", { user: "ana", password: "a long password" });
    expect(hashing).toHaveBeenCalled();
    world.begin();
    failOnTime(world, [call]);
  });

  test("if they begin with a read", () => {
    const world = lagging();
    const read = () => world.client.call("kv.get", { key: "k" }, { precedesWrite: true });
    const atBarrier = read();
    world.begin();
    failOnTime(world, [atBarrier, read()]);
  });

  test("if they were queued behind large writes", () => {
    const world = lagging();
    const { s, coordinator, client } = world;
    const calls = new FairCalls({ clock: s.loop, coordinator });
    const [source, memory] = [{ address: "a", connection: {} }, new CountedMemory()];
    const params = { key: "k", value: "v".repeat(100_000) };
    const codes: (string | null)[] = [];
    world.begin();
    for (let sent = 0; sent < 5; sent++)
      calls.call(source, client.connection, "kv.put", params, { memory }, outcome => {
        codes.push(codeOf({ outcome }));
      });
    expect(memory.kept).toBe(5);
    world.pass(API_LIMITS.maxQueuedWriteMs + LIMIT_MS);
    expect([codes, memory.kept]).toEqual([Array(5).fill("UNAVAILABLE"), 0]);
    world.end();
    expect(world.executed()).toEqual([]);
  });
});

test("a write that becomes overdue just before the end of the load is not executed", () => {
  const world = lagging();
  world.begin();
  vi.spyOn(world.s.log(2).host, "turnEnded").mockImplementation(() => {});
  const calls = [world.client.call("kv.put", PUT), world.client.call("cluster.transfer", {})];
  world.s.loop.advance(LIMIT_MS);
  world.end();
  expect([world.executed(), calls.map(codeOf)]).toEqual([[], ["UNAVAILABLE", "UNAVAILABLE"]]);
});

test("a change to the cluster that was waiting for a read barrier is not requested later", () => {
  const world = lagging();
  const { s, core, client } = world;
  const { lease } = s.result(s.client(1).call("lease.grant", { ttlMs: 600_000 }));
  vi.spyOn(core.formats, "applied", "get").mockReturnValue(core.formats.newest - 1);
  const calls = [
    client.call("cluster.transfer", {}, { knownLease: lease }),
    client.call("cluster.finalize", {}),
  ];
  world.pass(100);
  // The barrier is confirmed after the load, before any tick can find it overdue.
  vi.spyOn(core.reads, "flush").mockImplementation(() => {});
  vi.spyOn(core.reads, "tick").mockImplementation(() => {});
  world.begin();
  world.pass(LONG_LOAD_MS);
  const asked = vi.spyOn(core.rpc, "callLeader");
  world.end();
  world.pass(1_000);
  expect(calls.map(codeOf)).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
  const codes = asked.mock.calls.map(([{ code }]) => code);
  expect(codes.filter(code => code === RPC.members || code === RPC.openFormat)).toEqual([]);
});

test("a forwarded write has an unknown outcome on time, and its claim stops waiting", () => {
  const world = lagging();
  const { s, client, lease } = world;
  const request = { client: "00112233445566aa", number: 1, low: 1 };
  const calls = [
    client.call("kv.put", PUT),
    client.call("queue.claim", { name: "empty", lease, waitMs: -1 }, { request }),
  ];
  s.loop.advance(1);
  world.begin();
  world.pass(LIMIT_MS + 200);
  expect(calls.map(codeOf)).toEqual(["OUTCOME_UNKNOWN", "OUTCOME_UNKNOWN"]);
  // An entry that was applied next would otherwise let the claim wait on without its caller.
  const { gate, proposals } = world.core;
  const open = gate.open.bind(gate);
  const pending: number[] = [];
  gate.open = () => {
    pending.push(proposals.pending);
    open();
  };
  world.end();
  expect(pending).toEqual([0]);
  s.result(s.client(1).call("queue.push", { name: "empty", value: "item" }));
  expect(world.executed()).toEqual(["kv.put", "queue.claim", "queue.push"]);
});

test("a job request that was forwarded after its read barrier has an unknown outcome", () => {
  const world = lagging();
  // A lagging node would never pass the barrier.
  vi.spyOn(world.core.reads, "read").mockImplementationOnce(task => task.run());
  const call = world.client.call("job.request", { job: "j", slot: 1 });
  world.s.loop.advance(1);
  world.begin();
  world.pass(LIMIT_MS + 200);
  expect([codeOf(call), world.executed()]).toEqual(["OUTCOME_UNKNOWN", ["job.request"]]);
});

test("a write that one snapshot may contain has an unknown outcome during the next load", () => {
  const world = lagging();
  const { s, client } = world;
  const request = { client: "00112233445566aa", number: 1, low: 1 };
  s.logs.autoCommit = false;
  const put = client.call("kv.put", PUT, { request });
  s.loop.advance(1);
  world.begin();
  // Without a leader, the write waits to be sent again, like a write that was never sent.
  s.log(2).see({ term: s.log(2).leadership().term, leader: null, serving: false });
  world.end();
  world.begin();
  expect(put.outcome).toBeNull();
  world.pass(LIMIT_MS + 200);
  s.logs.commit();
  expect([codeOf(put), world.executed()]).toEqual(["OUTCOME_UNKNOWN", ["kv.put"]]);
});

test("after a short load, a connection's writes run in order, even if they commit slowly", () => {
  const world = lagging();
  const { s, client } = world;
  world.begin();
  const calls = ["1", "2", "3"].map(value => client.call("kv.put", { key: "k", value }));
  world.pass(LIMIT_MS - 500);
  s.logs.autoCommit = false;
  world.end();
  world.pass(LIMIT_MS - 500);
  s.logs.autoCommit = true;
  s.logs.commit();
  s.results(...calls);
  expect(s.result(client.call("kv.get", { key: "k" }))).toMatchObject({ value: "3", version: 3 });
});

test("the time of a short load counts towards a write's wait for a leader", () => {
  const world = lagging();
  const { term, leader } = world.s.log(2).leadership();
  world.begin();
  const put = world.client.call("kv.put", PUT);
  world.pass(LIMIT_MS - 1_000);
  world.s.log(2).see({ term, leader: null, serving: false });
  world.end();
  world.pass(1_200);
  world.s.log(2).see({ term, leader, serving: false });
  expect([codeOf(put), world.executed()]).toEqual(["UNAVAILABLE", []]);
});

test("reads, and claims that were already waiting, outlast a long load", () => {
  const world = lagging();
  const { s, client, lease } = world;
  s.log(2).lagging = false;
  const claim = client.call("queue.claim", { name: "empty", lease, waitMs: -1 });
  world.pass(100);
  world.begin();
  const reads = [
    client.call("kv.get", { key: "missed" }),
    client.call("kv.txn", { success: [{ range: { key: "missed" } }] }),
  ];
  world.pass(LONG_LOAD_MS);
  world.end();
  s.result(s.client(1).call("queue.push", { name: "empty", value: "item" }));
  expect([...reads, claim].map(call => s.code(call))).toEqual(["ok", "ok", "ok"]);
});

test("a keep-alive that must wait for the state outlasts a long load", () => {
  const world = lagging();
  const { lease } = world.s.result(world.s.client(1).call("lease.grant", { ttlMs: 600_000 }));
  world.begin();
  // With access control, a lease that the node does not know may belong to another user.
  const { access } = world.core.machine;
  const mode = vi.spyOn(access, "mode", "get").mockReturnValue("on");
  const keepAlive = world.client.call("lease.keepalive", { lease });
  world.pass(LONG_LOAD_MS);
  expect(keepAlive.outcome).toBeNull();
  mode.mockRestore();
  world.end();
  expect(world.s.code(keepAlive)).toBe("ok");
});

test("an overdue write of a client that has left leaves nothing at the gate", () => {
  const world = lagging();
  const { s, core, lease } = world;
  world.begin();
  const { connections } = core.serving;
  const confirm = vi.spyOn(core.modeCheck, "confirm");
  const [client, memory] = [s.client(2), new CountedMemory()];
  client.connection.attachLeases([lease]);
  client.call("kv.put", PUT, { memory }).call.cancel();
  client.call("cluster.transfer", {}, { memory });
  client.connection.close(false);
  expect(memory.kept).toBe(2);
  world.pass(LIMIT_MS + 200);
  expect([memory.kept, core.serving.connections]).toEqual([0, connections]);
  expect(confirm).not.toHaveBeenCalled();
  const open = core.gate.open.bind(core.gate);
  const held: boolean[] = [];
  core.gate.open = () => {
    open();
    held.push(core.gate.holdsClients);
  };
  world.end();
  expect(held).toEqual([false]);
});

test("a connection's leases keep their room at the gate for as long as it has a call there", () => {
  const world = lagging({ maxPendingProposalBytes: 35_000 });
  const { s, lease } = world;
  const largePut = () => s.client(2).call("kv.put", { key: "k", value: "v".repeat(20_000) });
  world.begin();
  const clients = [s.client(2), s.client(2)] as const;
  for (const client of clients) {
    client.connection.attachLeases(new Array<string>(250).fill(lease));
    client.call("kv.put", PUT);
  }
  clients[0].call("kv.get", { key: "k" });
  world.pass(LIMIT_MS + 200);
  clients[1].call("kv.get", { key: "k" });
  expect(s.code(largePut())).toBe("OVERLOADED");
});
