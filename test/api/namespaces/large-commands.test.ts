/** A request that fits into a frame can become a command that does not fit into a log entry. */
import { LIMITS } from "holdfast-protocol";
import { expect, onTestFinished, test, vi } from "vitest";
import { SHARED_LIMITS } from "../../../src/base/limits.js";
import { Proposals } from "../../../src/replica/kernel/proposals/proposals.js";
import { Cluster } from "../../replica/cluster.js";
import { Caller } from "./programs.js";

const puts = (count: number, bytes: number) =>
  Array.from({ length: count }, (_, n) => ({ put: { key: `k${n}`, value: "v".repeat(bytes) } }));

test.each([
  ["the prefix of a namespace", "n".repeat(100), puts(128, 32_700)],
  [
    "the ends of ranges",
    "",
    [...puts(100, 41_600), ...Array(28).fill({ delete: { prefix: "p".repeat(1_000) } })],
  ],
])("a transaction that outgrows a log entry by %s is rejected", (_, namespace, success) => {
  expect(JSON.stringify({ id: 1, op: "kv.txn", params: { success } }).length).toBeLessThan(
    LIMITS.frameBytes,
  );
  const s = new Cluster(3);
  for (const node of [1, 2]) {
    const caller = new Caller(s, namespace, {}, node);
    expect(caller.call("kv.txn", { success }).error).toMatchObject({ code: "BODY_TOO_LARGE" });
    expect(caller.call("kv.txn", { success: success.slice(1) }).ok.succeeded).toBe(true);
  }
  for (const { payload } of s.logs.committed)
    expect(payload.length).toBeLessThanOrEqual(SHARED_LIMITS.maxEntryBytes);
});

test("commands that share an entry leave room for their lengths", () => {
  const s = new Cluster(1, { maxEntryBytes: 1_000 });
  const caller = new Caller(s, "");
  for (let bytes = 900; bytes < 965; bytes++) {
    caller.send("kv.put", { key: "small", value: "" });
    expect(caller.call("kv.put", { key: "large", value: "v".repeat(bytes) }).ok).toBeDefined();
  }
  const longest = Math.max(...s.logs.committed.map(({ payload }) => payload.length));
  expect(longest).toBeGreaterThan(950);
  expect(longest).toBeLessThanOrEqual(1_000);
});

test("the leader fails such a command from a follower that does not check its size", () => {
  const s = new Cluster(3);
  const admission = vi.spyOn(Proposals.prototype, "admissionFailure").mockReturnValue(null);
  onTestFinished(() => admission.mockRestore());
  const caller = new Caller(s, "n".repeat(100), {}, 2);
  const { error } = caller.call("kv.txn", { success: puts(128, 32_700) });
  expect(error).toMatchObject({ code: "INVALID_PARAMETER" });
  expect(caller.call("kv.put", { key: "k0", value: "" }).ok.created).toBe(true);
});
