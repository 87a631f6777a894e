/** In the quiet time after a restore, callers learn why they get nothing. */
import { expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { Cluster } from "../../cluster.js";

const QUIET_MS = 5_000;

test("a lock is granted when the time is over, and a run cannot be claimed before", () => {
  const s = new Cluster();
  s.log(1).append(restoreEntry({ quietMs: QUIET_MS, wallMs: s.loop.wallMs() }), null);
  s.loop.settle();
  const client = s.client();
  const waits = client.call("lock.acquire", { name: "a", ttlMs: 10_000, waitMs: -1 });
  const tried = client.call("lock.acquire", { name: "b", ttlMs: 10_000 });
  const claim = client.call("slot.claim", { job: "j", slot: 1, ttlMs: 10_000 });
  expect([s.code(tried), s.code(claim)]).toEqual(["LOCK_HELD", "UNAVAILABLE"]);
  const failures = [tried, claim].map(({ outcome }) => outcome?.ok === false && outcome.failure);
  expect(failures).toMatchObject([
    { message: expect.stringContaining("restored from a backup"), details: { holders: [] } },
    { message: expect.stringContaining("restored from a backup") },
  ]);
  const info = s.result(client.call("lock.inspect", { name: "a" }));
  expect(info).toMatchObject({ holderCount: 0, waiterCount: 1, quietForMs: expect.any(Number) });
  expect(s.result(client.call("diagnosis.list", {})).quietForMs).toBeGreaterThan(0);
  expect(waits.outcome).toBeNull();
  s.loop.advance(QUIET_MS);
  expect(s.result(waits)).toMatchObject({ name: "a" });
  expect(s.result(client.call("lock.inspect", { name: "a" }))).not.toHaveProperty("quietForMs");
});

test("starting a worker is not advised while nothing is granted", () => {
  const s = new Cluster();
  s.log(1).append(restoreEntry({ quietMs: 60_000, wallMs: s.loop.wallMs() }), null);
  s.loop.settle();
  const client = s.client();
  s.result(client.call("queue.push", { name: "mails", value: "1" }));
  const codes = (): readonly string[] => {
    s.loop.advance(30_000);
    return s.result(client.call("diagnosis.list", {})).findings.map(({ code }) => code);
  };
  expect(codes()).toEqual(["cluster-restored"]);
  codes();
  expect(codes()).toEqual(["cluster-restored", "no-worker"]);
});
