/** The pages of the web UI's list of keys, which need no browser. */
import { expect, test } from "vitest";
import { type ListedKey, readKeyPage } from "../../src/ui/key-pages.js";

const digits = (count: number): string => String(count).padStart(20, "0");
const plain = (key: string): ListedKey => ({ key, createRevision: 7, modRevision: 7, version: 1 });
const leased = (key: string): ListedKey => ({ ...plain(key), lease: "7a3f" });
const lock = (at: number): ListedKey => ({
  ...leased(`lock/${digits(at)}/${digits(7)}`),
  lock: `lock/${digits(at)}`,
});

const reader = (keys: readonly ListedKey[]) => async (after: unknown, limit: number) => {
  const from = keys.findIndex(({ key }) => key === after) + 1;
  return { records: keys.slice(from, from + limit), more: from + limit < keys.length };
};

test("only the keys of lock requests are hidden", async () => {
  const data = [plain(`a/${digits(7)}`), leased(`b/${digits(7)}`), leased("7a3f")];
  const read = reader([...data, lock(1), { ...leased("etcd/7a3f"), lock: "etcd" }]);
  expect(await readKeyPage(read, undefined, false)).toEqual({ records: data, hidden: 2 });
  expect((await readKeyPage(read, undefined, true)).records).toHaveLength(5);
});

test("the pages list every key once, even behind more lock keys than a page examines", async () => {
  const data = Array.from({ length: 200 }, (_, at) => plain(`z/${digits(at)}`));
  const read = reader([...Array.from({ length: 10_150 }, (_, at) => lock(at)), ...data]);
  const first = await readKeyPage(read, undefined, false);
  expect(first).toMatchObject({ records: [], hidden: 10_000 });
  const second = await readKeyPage(read, first.next, false);
  expect(second).toMatchObject({ records: data.slice(0, 100), hidden: 150 });
  const third = await readKeyPage(read, second.next, false);
  expect(third).toEqual({ records: data.slice(100), hidden: 0, next: undefined });
});
