/** The v2 events of a revision with many changes. */
import type { WatchedChange } from "holdfast-protocol";
import { expect, test } from "vitest";
import { eventsOf } from "../../src/etcd/v2/events.js";
import { rev } from "./revisions.js";

const deleted = (key: string): WatchedChange => ({
  kind: "delete",
  key,
  createRevision: rev(2),
  modRevision: rev(9),
  version: 0,
});

const keysOf = (changes: readonly WatchedChange[]): unknown[] =>
  eventsOf(changes, { path: "/", showsHidden: false, expirationOf: () => ({}) }).map(
    ({ node }) => node?.key,
  );

test("a deleted directory stands for everything below it, and not for its siblings", () => {
  const keys = ["/a/b/c", "/a/b/", "/a/", "/a/z", "/a-1", "/ab", "/b/x", "/c/", "/c/y"];
  expect(keysOf(keys.map(deleted))).toEqual(["/a", "/a-1", "/ab", "/b/x", "/c"]);
});

test("the work grows with the number of changes, and not with its square", () => {
  let reads = 0;
  const counted = (key: string): WatchedChange => ({
    ...deleted(key),
    get key() {
      reads++;
      return key;
    },
  });
  const changes = Array.from({ length: 1_000 }, (_, n) => [`/d${n}/`, `/d${n}/file`]).flat();
  expect(keysOf(changes.map(counted))).toHaveLength(1_000);
  expect(reads).toBeLessThan(30 * changes.length);
});
