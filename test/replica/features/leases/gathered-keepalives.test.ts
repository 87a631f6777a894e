/** The routine keep-alives of a quiet fleet share calls to the leader. */
import { expect, test } from "vitest";
import {
  LeaseRpc,
  type LeaseRpcOptions,
} from "../../../../src/replica/features/leases/lease-rpc.js";
import { REPLICA_LIMITS } from "../../../../src/replica/kernel/limits.js";

function follower() {
  const calls: string[] = [];
  let nowMs = 1000;
  const route = () => ({}) as never;
  const rpc = new LeaseRpc(route, {
    rpc: { hasServingLeader: true, callLeader: (_: never, ids: []) => calls.push(ids.join()) },
    limits: REPLICA_LIMITS,
    time: { nowMs: () => nowMs },
    scheduler: { schedule: () => {} },
    gate: { isClosed: false },
  } as unknown as LeaseRpcOptions);
  const keepAlive = (lease: string, isRoutine: boolean) => {
    rpc.request([lease], { replied: () => {} }, isRoutine);
    rpc.flush();
  };
  const advance = (ms: number) => {
    nowMs += ms;
    rpc.flush();
  };
  return { rpc, calls, keepAlive, advance };
}

test("routine keep-alives that follow a call are sent together after a short delay", () => {
  const { calls, keepAlive, advance } = follower();
  for (const lease of ["a", "b", "c"]) keepAlive(lease, true);
  expect(calls).toEqual(["a"]);
  advance(REPLICA_LIMITS.gatherKeepAlivesMs);
  expect(calls).toEqual(["a", "b,c"]);
});

test("any other keep-alive is sent immediately, together with the waiting keep-alives", () => {
  const { calls, keepAlive } = follower();
  keepAlive("a", true);
  keepAlive("b", true);
  keepAlive("c", false);
  expect(calls).toEqual(["a", "b,c"]);
});

test("a node counts as crowded only while many keep-alives arrive", () => {
  const { rpc, keepAlive, advance } = follower();
  for (let n = 1; n < REPLICA_LIMITS.crowdedKeepAlivesPerSecond; n++) keepAlive("a", true);
  expect(rpc.isCrowded).toBe(false);
  keepAlive("a", true);
  advance(1000);
  keepAlive("a", true);
  expect(rpc.isCrowded).toBe(true);
  advance(1000);
  keepAlive("a", true);
  expect(rpc.isCrowded).toBe(false);
});
