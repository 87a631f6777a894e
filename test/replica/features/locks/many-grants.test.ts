/** A release that grants a lock to more waiters than one event-loop iteration notifies. */
import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";

const READERS = 20;

function gate(node: number) {
  const s = new Cluster(3, { grantsPerTurn: 2 });
  const [writer, reader] = [s.client(), s.client(node)];
  const request = { name: "gate", ttlMs: 60_000, waitMs: -1 };
  const { key } = s.result(writer.call("lock.acquire", request)) as { key: string };
  const waits = Array.from({ length: READERS }, () =>
    reader.call("lock.acquire", { ...request, mode: "shared" }),
  );
  s.result(reader.call("kv.put", { key: "queued", value: "" }));
  const { records } = s.result(writer.call("kv.range", { prefix: "gate/" }));
  const last = records.at(-1)?.key ?? "";
  writer.call("lock.release", { key });
  return { s, writer, reader, waits, last };
}

test.each([1, 2])("the readers on node %i receive their grants over several iterations", node => {
  const { s, waits } = gate(node);
  const answered = (): number => waits.filter(({ outcome }) => outcome !== null).length;
  s.loop.runUntil(() => answered() > 0, 1_000);
  expect(answered()).toBeLessThan(READERS);
  for (const grant of s.results(...waits)) {
    expect((grant as { remainingMs: number }).remainingMs).toBeGreaterThan(59_000);
  }
});

test("a grant that ends before its reader is notified is not returned", () => {
  const { s, writer, waits, last } = gate(1);
  writer.call("kv.delete", { key: last });
  expect(waits.map(wait => s.code(wait))).toEqual([...Array(READERS - 1).fill("ok"), "NOT_HELD"]);
});

test("a reader that has not been notified of its grant still receives a request to yield", () => {
  const { s, writer, reader, waits } = gate(1);
  s.result(writer.call("lock.yield", { name: "gate" }));
  s.results(...waits);
  expect(reader.of("yield")).toHaveLength(READERS);
});

test.each([1, 2])("on node %i, a request to yield follows the grant that it concerns", node => {
  const { s, writer, reader, waits } = gate(node);
  writer.call("lock.yield", { name: "gate" });
  const answeredAtEvent: number[] = [];
  const deliver = reader.events.push.bind(reader.events);
  reader.events.push = event => {
    const key = event.event === "yield" ? event.key : null;
    const isAnswered = waits.some(({ outcome }) => JSON.stringify(outcome).includes(`"${key}"`));
    if (key !== null) answeredAtEvent.push(Number(isAnswered));
    return deliver(event);
  };
  s.results(...waits);
  s.loop.advance(100);
  expect(answeredAtEvent).toEqual(Array(READERS).fill(1));
});

test("a caller that disconnects before it is notified of its grant can ask again at once", () => {
  const s = new Cluster(3, { grantsPerTurn: 2 });
  const { lease } = s.result(s.client().call("lease.grant", { ttlMs: 60_000 }));
  const request = { name: "gate", mode: "shared", lease, waitMs: -1 } as const;
  const writer = s.client();
  const held = s.result(writer.call("lock.acquire", { name: "gate", lease }));
  const waits = Array.from({ length: READERS }, () => writer.call("lock.acquire", request));
  const aborted = s.caller();
  aborted.call("lock.acquire", { ...request, actor: "last" });
  s.loop.advance(100);
  writer.call("lock.release", { key: (held as { key: string }).key });
  s.loop.runUntil(() => waits.some(({ outcome }) => outcome !== null), 1_000);
  aborted.connection.close(true);
  expect(s.code(s.caller().call("lock.acquire", { ...request, actor: "last" }))).toBe("ok");
});

test("the private lease of a postponed grant gets its full TTL on every node", () => {
  const s = new Cluster(3, { grantsPerTurn: 2 });
  const [writer, near, far] = [s.client(), s.client(1), s.client(2)];
  const request = { name: "gate", ttlMs: 60_000, waitMs: -1 };
  const { key } = s.result(writer.call("lock.acquire", request)) as { key: string };
  const shared = { ...request, mode: "shared" } as const;
  for (let n = 0; n < READERS; n++) near.call("lock.acquire", shared);
  s.loop.advance(100);
  const wait = far.call("lock.acquire", shared);
  s.loop.advance(15_000);
  const { records } = s.result(writer.call("kv.range", { prefix: "gate/" }));
  const lease = records.at(-1)?.lease ?? "";
  s.result(writer.call("lock.release", { key }));
  expect(s.result(writer.call("lease.get", { lease })).remainingMs).toBeGreaterThan(59_000);
  expect((s.result(wait) as { remainingMs: number }).remainingMs).toBeGreaterThan(59_000);
});
