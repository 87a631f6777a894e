import { expect, test } from "vitest";
import { CollectedPages } from "../../src/etcd/v3/collected-pages.js";

function call() {
  const callbacks: (() => void)[] = [];
  const end = (): void => callbacks.forEach(callback => void callback());
  return { whenOver: (callback: () => void) => void callbacks.push(callback), end };
}

test("a range that would not fit in the heap is rejected, unless its pages are encoded", () => {
  expect(() => new CollectedPages(100).add(call(), 101, false)).toThrow(/too large/);
  expect(() => new CollectedPages(100).add(call(), 101, true)).not.toThrow();
});

test("only the oldest large range continues when there is no room, until it is over", () => {
  const pages = new CollectedPages(100);
  const [oldest, second] = [call(), call()];
  pages.add(oldest, 60, true);
  expect(() => pages.add(second, 60, true)).toThrow(/too many large ranges/);
  pages.add(oldest, 60, true);
  oldest.end();
  second.end();
  pages.add(call(), 50, true);
  expect(() => pages.add(call(), 50, true)).not.toThrow();
});
