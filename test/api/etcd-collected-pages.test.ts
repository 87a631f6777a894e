import { expect, onTestFinished, test } from "vitest";
import { CollectedPages } from "../../src/etcd/v3/collected-pages.js";
import { startNode } from "./node-under-test.js";

function call() {
  const callbacks: (() => void)[] = [];
  const end = (): void => callbacks.forEach(callback => void callback());
  return { whenOver: (callback: () => void) => void callbacks.push(callback), end };
}

test("a range that would not fit in the heap is rejected, unless its pages are encoded", () => {
  expect(() => new CollectedPages(100, () => Infinity).add(call(), 101, false)).toThrow(
    /too large/,
  );
  expect(() => new CollectedPages(100, () => Infinity).add(call(), 101, true)).not.toThrow();
});

test("only the oldest large range continues when there is no room, until it is over", () => {
  const pages = new CollectedPages(100, () => Infinity);
  const [oldest, second] = [call(), call()];
  pages.add(oldest, 60, true);
  expect(() => pages.add(second, 60, true)).toThrow(/too many large ranges/);
  pages.add(oldest, 60, true);
  oldest.end();
  second.end();
  pages.add(call(), 50, true);
  expect(() => pages.add(call(), 50, true)).not.toThrow();
});

test("a range must fit in the heap that the state left free when the range began", () => {
  let freeBytes = 50;
  const pages = new CollectedPages(100, () => freeBytes);
  const range = call();
  pages.add(range, 30, false);
  freeBytes = 20;
  pages.add(range, 20, false);
  expect(() => pages.add(range, 1, false)).toThrow(/too large/);
});

test("a v2 listing of many small keys fails before it fills the heap", async () => {
  const node = await startNode({ memoryBytes: () => 32 * 1024 * 1024 });
  onTestFinished(() => node.stop());
  let pages = 0;
  const page = () => {
    const records = Array.from({ length: 1_000 }, (_, n) => ({
      key: `/d/sub${1_000 + pages}/${1_000 + n}`,
      value: "",
      createRevision: 1,
      modRevision: 1,
      version: 1,
    }));
    return { records, more: ++pages % 100 !== 0, revision: 1 };
  };
  const noFile = { range: { records: [], more: false } };
  const { scripts } = node.coordinator;
  scripts["kv.txn"] = asked =>
    asked.succeed({ succeeded: true, revision: 1, results: [noFile, { range: page() }] });
  scripts["kv.range"] = asked => asked.succeed(page());
  const recursive = await node.ask("GET", "/v2/keys/d?recursive=true");
  expect([recursive.status, recursive.json.cause]).toEqual([500, expect.stringContaining("heap")]);
  pages = 0;
  const flat = await node.ask("GET", "/v2/keys/d");
  expect(flat.json.node.nodes).toHaveLength(100);
});
