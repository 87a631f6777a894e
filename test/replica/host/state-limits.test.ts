import { describe, expect, it, test, vi } from "vitest";
import { stateWithin } from "../../../src/replica/host/leader/fitting-state.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { decodeEntry, StateMachine } from "../../../src/state/index.js";
import { Cluster } from "../cluster.js";

const MIB = 1024 * 1024;
const HEAP = 32 * MIB;
const VALUE = "x".repeat(MIB);
/** The leader asks the members each second, and changes the limit in the next round. */
const ROUNDS_MS = 2_500;

describe("the limit on the state", () => {
  it("fits the leader's heap, and is refused by name when it is reached", () => {
    const heapBytes = 32 * MIB;
    const s = new Cluster(1, { heapBytes });
    const client = s.client();
    const value = "x".repeat(MIB);
    const refused = Array.from({ length: 8 }, (_, n) => {
      const call = client.call("kv.put", { key: `large/${n}`, value });
      return s.code(call) === "ok" ? null : call.outcome;
    }).find(outcome => outcome !== null);
    expect(refused).toMatchObject({
      failure: { code: "STATE_FULL", details: { limitBytes: stateWithin(heapBytes) } },
    });
  });

  it("is set by the leader alone, and only if the heap is known", () => {
    const s = new Cluster(3);
    s.result(s.client().call("kv.put", { key: "a", value: "1" }));
    expect(s.commandsCommitted().flat()).not.toContain("system.configure");
    const small = new Cluster(3, { heapBytes: 32 * MIB });
    small.result(small.client().call("kv.put", { key: "a", value: "1" }));
    expect(
      small
        .commandsCommitted()
        .flat()
        .filter(kind => kind === "system.configure"),
    ).toEqual(["system.configure"]);
  });

  it("stays while the state says that its change was skipped", () => {
    const arePostponed = vi.spyOn(StateMachine.prototype, "areLimitsPostponed", "get");
    arePostponed.mockReturnValue(true);
    const s = new Cluster(1, { heapBytes: HEAP });
    const changes = () =>
      s
        .commandsCommitted()
        .flat()
        .filter(kind => kind === "system.configure");
    s.loop.advance(ROUNDS_MS);
    expect(changes()).toEqual([]);
    arePostponed.mockRestore();
    s.loop.advance(ROUNDS_MS);
    expect(changes()).toHaveLength(1);
  });

  it("is the least that fits any member, and grows only when all have said so", () => {
    const s = new Cluster(3, { heapBytes: HEAP });
    const limit = () => Number(s.replicas[0]?.coordinator.status().counters.state_max_state_bytes);
    for (const _ of [1, 2, 3, 4]) s.client().call("kv.put", { key: `${_}`, value: VALUE });
    s.loop.advance(ROUNDS_MS);
    expect(limit()).toBe(stateWithin(HEAP));
    s.live[2] = { bytes: 0.9 * HEAP, collections: 1 };
    s.loop.advance(ROUNDS_MS);
    const lowered = limit();
    expect(lowered).toBeLessThan(4.1 * MIB);
    const refused = s.client().call("kv.put", { key: "more", value: VALUE });
    s.loop.advance(ROUNDS_MS);
    expect(refused.outcome).toMatchObject({ failure: { code: "STATE_FULL" } });
    s.live[2] = { bytes: 0.1 * HEAP, collections: 2 };
    s.logs.isolate(s.log(3));
    s.loop.advance(ROUNDS_MS);
    expect(limit()).toBe(lowered);
    s.logs.rejoin(s.log(3));
    s.loop.advance(ROUNDS_MS);
    expect(limit()).toBe(stateWithin(HEAP));
  });
});

it("does not fall further when data is deleted that a snapshot still holds", () => {
  const s = new Cluster(1, { heapBytes: 4 * HEAP, snapshotAfterBytes: 8 * MIB });
  const unfinished = { write: () => {}, finish: () => {}, abort: () => {} };
  const begin = vi.spyOn(s.log(1), "beginSnapshot").mockReturnValue(unfinished);
  s.loop.advance(ROUNDS_MS);
  // The heap is this full before the snapshot begins, but has not been measured yet.
  s.live[0] = { bytes: 0.8 * 4 * HEAP, collections: 0 };
  for (let n = 0; n < 8; n++) s.result(s.client().call("kv.put", { key: `${n}`, value: VALUE }));
  s.loop.advance(ROUNDS_MS);
  expect(begin).toHaveBeenCalledOnce();
  for (const key of ["0", "1", "2"]) s.result(s.client().call("kv.delete", { key }));
  s.live[0] = { bytes: 0.8 * 4 * HEAP, collections: 1 };
  s.loop.advance(ROUNDS_MS);
  const limit = Number(s.replicas[0]?.coordinator.status().counters.state_max_state_bytes);
  expect(limit / MIB).toBeCloseTo(8, 1);
});

it("does not follow a member that is loading a snapshot", () => {
  const heapBytes = 64 * MIB;
  const s = new Cluster(3, { heapBytes, snapshotAfterBytes: 1 });
  const limit = () => Number(s.replicas[0]?.coordinator.status().counters.state_max_state_bytes);
  s.log(3).lagging = true;
  for (const key of ["1", "2", "3", "4"]) s.client().call("kv.put", { key, value: VALUE });
  s.loop.runUntil(() => s.log(1).snapshots.some(({ done }) => done));
  let goOn = (): void => {};
  s.log(3).jump(s.log(1), read => {
    goOn = read;
  });
  s.loop.advance(ROUNDS_MS);
  // Most of the new state is in the heap already, and the present one is still empty.
  s.live[2] = { bytes: 0.8 * heapBytes, collections: 1 };
  s.loop.advance(ROUNDS_MS);
  expect(limit()).toBe(stateWithin(heapBytes));
  goOn();
  s.loop.runUntil(() => !s.log(3).lagging);
  s.loop.advance(ROUNDS_MS);
  expect(limit()).toBe(stateWithin(heapBytes));
  s.live[2] = { bytes: 0.8 * heapBytes, collections: 2 };
  s.loop.advance(ROUNDS_MS);
  expect(limit()).toBeLessThan(4.1 * MIB);
});

it("leaves room for the timers of all leases on a member that may become the leader", () => {
  const heapBytes = 64 * MIB;
  const s = new Cluster(3, { heapBytes });
  const client = s.client();
  for (const _ of [1, 2, 3, 4, 5, 6])
    s.result(client.call("kv.put", { key: `${_}`, value: VALUE }));
  const grants = Array.from({ length: 5_000 }, () =>
    client.call("lease.grant", { ttlMs: 600_000 }),
  );
  s.loop.runUntil(() => grants.every(({ outcome }) => outcome !== null));
  const put = (key: string) => s.code(client.call("kv.put", { key, value: "1" }));
  // Of the leader's heap the timers are a part already.
  s.live[0] = { bytes: 0.79 * heapBytes, collections: 1 };
  s.loop.advance(ROUNDS_MS);
  expect(put("more")).toBe("ok");
  s.live[1] = { bytes: 0.79 * heapBytes, collections: 1 };
  s.loop.advance(ROUNDS_MS);
  expect(put("one more")).toBe("STATE_FULL");
});

describe("how much history is kept", () => {
  const history = (s: Cluster) => s.client().call("kv.get", { key: "k", revision: 3 });

  it("follows the configuration of the leader, and changes with the leader", () => {
    const s = new Cluster(1, { historyRevisions: 2 });
    for (const value of ["1", "2", "3", "4"])
      s.result(s.client().call("kv.put", { key: "k", value }));
    expect(s.code(history(s))).toBe("ok");
    s.result(s.client().call("kv.put", { key: "k", value: "5" }));
    expect(s.code(history(s))).toBe("HISTORY_GONE");
  });

  it("is at most a quarter of the state, and set once", () => {
    const s = new Cluster(1, { historyBytes: 2 ** 32, heapBytes: 64 * MIB });
    s.result(s.client().call("kv.put", { key: "k", value: "" }));
    s.logs.elect(s.log(1));
    s.result(s.client().call("kv.put", { key: "k", value: "" }));
    const commands = s.logs.committed.flatMap(
      ({ payload }) => decodeEntry(nodeBytes, payload)?.commands ?? [],
    );
    const configured = commands.flatMap(({ command }) =>
      command?.kind === "system.configure" ? [command] : [],
    );
    expect(configured).toMatchObject([{ historyBytes: Math.floor(stateWithin(64 * MIB) / 4) }]);
  });
});

test("a snapshot that does not fit beside the present state replaces that state", () => {
  const s = new Cluster(2, { heapBytes: HEAP, snapshotAfterBytes: 1 });
  s.result(s.client().call("kv.put", { key: "a", value: "1" }));
  s.loop.runUntil(() => s.log(1).snapshots.some(({ done }) => done));
  s.live[1] = { bytes: 0.95 * HEAP, collections: 1 };
  s.log(2).jump(s.log(1));
  s.loop.advance(100);
  expect(s.replicas[1]?.hash()).toEqual(s.replicas[0]?.hash());
});
