import { expect, test } from "vitest";
import { Cluster } from "./cluster.js";

test.each(["lock.acquire", "queue.claim"] as const)(
  "a resent %s that is aborted by its own final error holds back no later request",
  async op => {
    const c = new Cluster();
    const hf = c.connect();
    const { signal } = await c.outcome(hf.lock("outer").acquire());
    const grant = c.scripts["lock.acquire"]!;
    c.scripts["lock.acquire"] = () => {};
    const inner =
      op === "lock.acquire"
        ? hf.lock("inner").acquire({ signal })
        : hf.queue("q").claim({ signal });
    inner.catch(() => {});
    await c.advance(100);
    c.node.connection.cut();
    await c.advance(1000);
    c.node.last(op).fail("LEASE_ENDED", { reason: "revoked" });
    await c.advance(2000);
    expect(signal.aborted).toBe(true);
    c.scripts["lock.acquire"] = grant;
    const next = hf.lock("free").acquire({ waitMs: 0 });
    expect(await c.outcome(next)).toMatchObject({ name: "free" });
  },
);

test("an abandoned request holds back no request while the cluster answers promptly", async () => {
  const c = new Cluster();
  const hf = c.connect();
  await c.outcome(hf.lock("first").acquire());
  const grant = c.scripts["lock.acquire"]!;
  const abandon = async () => {
    c.scripts["lock.acquire"] = () => {};
    const caller = new AbortController();
    hf.lock("busy")
      .acquire({ signal: caller.signal })
      .catch(() => {});
    await c.advance(5000);
    caller.abort();
    c.scripts["lock.acquire"] = grant;
    return c.node.last("lock.acquire");
  };
  for (const cleanupMs of [2000, 100]) {
    const request = await abandon();
    await c.advance(cleanupMs);
    request.fail("CANCELLED");
    await c.advance(10);
  }
  await abandon();
  await c.advance(900);
  const next = hf.lock("free").acquire({ waitMs: 0 });
  expect(await c.outcome(next)).toMatchObject({ name: "free" });
});
