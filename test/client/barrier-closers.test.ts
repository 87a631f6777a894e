/** A barrier is one key on one lease, so only one session at a time can keep it closed. */
import { barrier } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

const REJECTED = {
  code: "CONDITION_FAILED",
  message: expect.stringContaining("barrier gate is already closed by another session"),
};

test("a second session cannot close a closed barrier, or open it by exiting", async () => {
  const t = await begin({ nodes: 1 });
  const [a, b] = [t.connect(), t.connect()];
  await barrier(a, "gate").close({ session: a });
  await expect(barrier(b, "gate").close({ session: b })).rejects.toMatchObject(REJECTED);
  await expect(barrier(a, "gate").close({ session: a.session() })).rejects.toMatchObject(REJECTED);
  await t.until(b.close());
  expect(await a.kv.get("gate")).not.toBeNull();
});

test("only one of two sessions that close a barrier at once succeeds", async () => {
  const t = await begin({ nodes: 1 });
  const clients = [t.connect(), t.connect()];
  const closings = clients.map(hf => barrier(hf, "gate").close({ session: hf }));
  const outcomes = await t.until(Promise.allSettled(closings));
  expect(outcomes.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
});

test("a session can close its barrier again, and another session can once it is open", async () => {
  const t = await begin({ nodes: 1 });
  const [a, b] = [t.connect(), t.connect()];
  const close = (): Promise<void> => barrier(a, "gate").close({ session: a });
  await t.until(Promise.all([close(), close()]));
  await close();
  await t.until(a.close());
  await barrier(b, "gate").close({ session: b });
});

test("a client that has replaced its lease moves its barrier to the new lease", async () => {
  const t = await begin({ nodes: 1 });
  const [hf, observer] = [t.connect({ ttlMs: 10_000, marginMs: 5000, quiet: true }), t.connect()];
  await barrier(hf, "gate").close({ session: hf });
  const before = await observer.kv.get("gate");
  t.loseKeepAlives(hf, true);
  const { signal } = hf;
  while (!signal.aborted) await t.advance(100);
  t.loseKeepAlives(hf, false);
  await t.until(barrier(hf, "gate").close({ session: hf }));
  await t.advance(30_000);
  const after = await observer.kv.get("gate");
  expect(after?.createRevision).toBe(before?.createRevision);
  expect(after?.lease).not.toBe(before?.lease);
});
