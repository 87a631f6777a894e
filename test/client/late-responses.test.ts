/** A holder whose responses are late: it keeps its connection until another one is better. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeNode, type FakeRequest, watchFate } from "./cluster.js";

const TTL_MS = 5000;

let cluster = new Cluster();
afterEach(() => cluster.close());

const renew = (request: FakeRequest): void =>
  request.ok({
    leases: (request.params.leases as string[]).map(lease => ({
      lease,
      ttlMs: TTL_MS,
      remainingMs: TTL_MS,
    })),
  });

/** `lateMs` says how late each node answers keep-alives, or that it has no quorum. */
async function holder(...lateMs: (number | "no quorum")[]) {
  cluster = new Cluster(lateMs.length);
  const client = cluster.connect({ ttlMs: TTL_MS });
  cluster.scripts["lease.keepalive"] = request => {
    const late = lateMs[cluster.nodes.indexOf(request.connection.node)] ?? 0;
    if (late === "no quorum") request.fail("NO_QUORUM");
    else if (late < Number.POSITIVE_INFINITY) cluster.loop.after(late, () => renew(request));
  };
  const held = await cluster.outcome(client.lock("x").acquire());
  return { client, held, first: cluster.node.connection };
}

const openAt = (node: FakeNode): number => node.connections.filter(one => one.isOpen).length;

test.each([
  [1, 1500],
  [3, 1500],
  [3, 2200],
])(
  "with %i nodes that all answer %i ms late, the lock and the connection are kept",
  async (nodes, lateMs) => {
    const { held, first } = await holder(...new Array<number>(nodes).fill(lateMs));
    await cluster.advance(60_000);
    expect(held.signal.aborted).toBe(false);
    expect(first.isOpen).toBe(true);
  },
);

test("a faster node replaces a slow one", async () => {
  const { held, first } = await holder(2000, 0, 0);
  await cluster.advance(20_000);
  expect(held.signal.aborted).toBe(false);
  expect(first.isOpen).toBe(false);
  expect(cluster.nodes.map(openAt)).toEqual([0, 1, 0]);
});

test("a node that welcomes the client but has no quorum does not replace a slow one", async () => {
  const { held, first } = await holder(2000, "no quorum");
  await cluster.advance(20_000);
  expect(held.signal.aborted).toBe(false);
  expect(first.isOpen).toBe(true);
});

test("open requests move to the replacement, and other candidates only see keep-alives", async () => {
  const { client, held } = await holder(Number.POSITIVE_INFINITY, "no quorum", 0);
  const [silent, cutOff, healthy] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
  const put = watchFate(client.kv.put("k", "v"));
  await cluster.advance(3500);
  expect(healthy.last("kv.put").id).toBe(silent.last("kv.put").id);
  expect(new Set(cutOff.requests.map(({ op }) => op))).toEqual(new Set(["lease.keepalive"]));
  expect(healthy.of("lock.check")).toHaveLength(1);
  healthy.last("kv.put").ok({ revision: 7 });
  await cluster.advance(20_000);
  expect(put.value).toMatchObject({ revision: 7 });
  expect(held.signal.aborted).toBe(false);
  expect(cluster.nodes.map(openAt)).toEqual([0, 0, 1]);
});

test("the response on a candidate renews the lease, even if the next one would be too late", async () => {
  const { held } = await holder(Number.POSITIVE_INFINITY, 900);
  await cluster.advance(20_000);
  expect(held.signal.aborted).toBe(false);
});

test("when no node renews the lease, the lock is lost on time and the connection is kept", async () => {
  const never = Number.POSITIVE_INFINITY;
  const { held, first } = await holder(never, never);
  await cluster.advance(3800);
  expect([held.signal.aborted, first.isOpen]).toEqual([false, true]);
  await cluster.advance(400);
  expect([held.signal.aborted, first.isOpen]).toEqual([true, true]);
});

test("closing the client closes the candidates", async () => {
  const never = Number.POSITIVE_INFINITY;
  const { client } = await holder(never, never);
  await cluster.advance(3300);
  expect(cluster.nodes.map(openAt)).toEqual([2, 1]);
  void client.close();
  await cluster.advance(15_000);
  expect(cluster.nodes.map(openAt)).toEqual([0, 0]);
});

test("a lease that is reported as undecided is not renewed, and is retried soon", async () => {
  const { held } = await holder(0);
  cluster.scripts["lease.keepalive"] = request => request.ok({ leases: [{ lease: "a1" }] });
  await cluster.advance(3900);
  expect(held.signal.aborted).toBe(true);
  expect(cluster.node.of("lease.keepalive").length).toBeGreaterThan(4);
});

test("a replacement names a lease that was granted while it was being tried", async () => {
  const { client, first } = await holder(Number.POSITIVE_INFINITY, 500);
  const [, healthy] = cluster.nodes as [FakeNode, FakeNode];
  while (healthy.of("lease.keepalive").length === 0) await cluster.advance(10);
  const later = await cluster.outcome(client.session({ ttlMs: TTL_MS }).lock("y").acquire());
  await cluster.advance(2000);
  expect([first.isOpen, later.signal.aborted]).toEqual([false, false]);
  expect(healthy.hellos.at(-1)?.leases).toHaveLength(2);
});
