/** A release that grants a lock to more waiters than one event-loop iteration notifies. */
import { expect, test } from "vitest";
import { Cluster } from "./cluster.js";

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
