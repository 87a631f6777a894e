/** A release that grants a lock to many waiters at once. */
import { expect, test } from "vitest";
import { Cluster } from "./cluster.js";

const READERS = 20;

function gate(node: number) {
  const s = new Cluster(3);
  const [writer, reader] = [s.client(), s.client(node)];
  const request = { name: "gate", ttlMs: 60_000, waitMs: -1 };
  const { key } = s.result(writer.call("lock.acquire", request)) as { key: string };
  const waits = Array.from({ length: READERS }, () =>
    reader.call("lock.acquire", { ...request, mode: "shared" }),
  );
  s.result(reader.call("kv.put", { key: "queued", value: "" }));
  writer.call("lock.release", { key });
  return { s, writer, reader, waits };
}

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

test("the private lease of a reader gets its full TTL on every node", () => {
  const s = new Cluster(3);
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
