import { chmodSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { cacheDirectory } from "../../src/cli/compile-cache.js";

const uid = process.geteuid?.() ?? 0;

function newHome(): string {
  const home = realpathSync(mkdtempSync(join(tmpdir(), "holdfast-home-")));
  onTestFinished(() => rmSync(home, { recursive: true }));
  return home;
}

test("the cache is a private directory in the user's cache directory", () => {
  const home = newHome();
  const expected = join(home, ".cache/holdfast/compile-cache");
  expect(cacheDirectory({ HOME: home }, uid)).toBe(expected);
  expect(statSync(expected).mode & 0o777).toBe(0o700);
  expect(cacheDirectory({ XDG_CACHE_HOME: home }, uid)).toBe(join(home, "holdfast/compile-cache"));
});

test("nothing is written without a home directory, or to that of another user", () => {
  const home = newHome();
  expect(cacheDirectory({}, uid)).toBeNull();
  expect(cacheDirectory({ HOME: join(home, "missing") }, uid)).toBeNull();
  expect(cacheDirectory({ HOME: home }, uid + 1)).toBeNull();
  expect(readdirSync(home)).toEqual([]);
});

test.each([".", ".cache", ".cache/holdfast/compile-cache"])(
  "the cache is not used if other users can write to %s",
  path => {
    const home = newHome();
    cacheDirectory({ HOME: home }, uid);
    chmodSync(join(home, path), 0o777);
    expect(cacheDirectory({ HOME: home }, uid)).toBeNull();
  },
);
