/** Before the format that suspends their expiry, a hold keeps items from dying. */
import { expect, test } from "vitest";
import { SINCE } from "../../../../src/state/index.js";
import { Cluster } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";
import { RestoredCluster, restoredFrom, saved } from "./restored-cluster.js";

const keepDeadMs = 600_000;
const name = "billing";

function restored(format = SINCE.noExpiryInHold - 1, options = {}) {
  const upgrade = writeFormat(format);
  const old = new Cluster();
  old.result(old.client().call("queue.configure", { name, keepDeadMs }));
  old.result(old.client().call("queue.configure", { name: "empty", keepDeadMs }));
  for (const queue of [name, "mails"])
    old.result(old.client().call("queue.push", { name: queue, value: "1" }));
  upgrade();
  const file = saved(old.machines[0]!.snapshot(), old.loop.wallMs());
  const s = new RestoredCluster(restoredFrom(file, options), file.wallMs, [0, 0, 0]).elect();
  s.loop.advance(2_000);
  const claim = (queue = name, waitMs = 0) =>
    s.call("queue.claim", { name: queue, ttlMs: 60_000, waitMs }, 1);
  return { s, claim };
}

test("a queue with keepDeadMs delivers nothing, and says why, until the hold ends", () => {
  const { s, claim } = restored();
  const rejected = claim();
  expect([s.code(rejected), s.code(claim(name, -1))]).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
  expect(rejected.outcome).toMatchObject({ failure: { details: { name, isHeld: true } } });
  expect(s.result(claim("mails")).items).toHaveLength(1);
  expect(s.result(s.call("recovery.get", {})).restore?.heldQueues).toBe(1);
  s.loop.advance(300_000);
  const ofQueue = () =>
    s.result(s.call("diagnosis.list", {})).findings.filter(one => /billing|empty/.test(one.name));
  expect(ofQueue()).toMatchObject([{ name, code: "sequences-held", severity: "warning" }]);

  expect(s.code(s.call("recovery.update", { releaseSequences: true }))).toBe("INVALID_PARAMETER");
  s.result(s.call("recovery.update", { releaseSequences: true, releaseQueues: true }));
  s.loop.advance(100);
  expect(s.result(claim()).items).toHaveLength(1);
  expect(s.result(s.call("recovery.get", {})).restore).not.toHaveProperty("heldQueues");
});

test("a waiting worker gets no item if the queue is given keepDeadMs during the hold", () => {
  const { s, claim } = restored();
  const waiting = claim("later", -1);
  s.loop.advance(100);
  s.result(s.call("queue.configure", { name: "later", keepDeadMs }));
  s.result(s.call("queue.push", { name: "later", value: "1" }));
  expect(s.code(waiting)).toBe("UNAVAILABLE");
});

test("a caller without permission does not learn that the queue waits", () => {
  const { s, claim } = restored();
  s.result(s.call("user.add", { user: "root", password: "a long secret" }));
  s.result(s.call("auth.configure", { mode: "on" }));
  expect(s.code(claim())).toBe("NOT_AUTHENTICATED");
  expect(s.code(s.call("recovery.update", { releaseSequences: true }))).toBe("NOT_AUTHENTICATED");
});

test.each([
  ["in the newest format", SINCE.noExpiryInHold, {}],
  ["without a hold", SINCE.noExpiryInHold - 1, { holdsSequences: false }],
])("the queue delivers its items %s", (_, format, options) => {
  const { s, claim } = restored(format, options);
  expect(s.result(claim()).items).toHaveLength(1);
});
