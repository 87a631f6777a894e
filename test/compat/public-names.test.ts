/** This build offers everything that has been released. See "Public names" in README.md. */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { goBreaks } from "../../scripts/public-names/go.js";
import { javaBreaks } from "../../scripts/public-names/java.js";
import { breaks, parse } from "../../scripts/public-names/names.js";
import { LISTERS, RECORD, recordedNames } from "../../scripts/public-names/record.js";
import { followGoPath } from "../../scripts/release/go-path.js";
import { ROOT, runOrThrow } from "../../scripts/test/commands.js";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { releaseToTest } from "../../scripts/test/released/plan.js";

const { version, commit } = releaseToTest(RELEASES);
let released: string;

beforeAll(async () => {
  released = mkdtempSync(join(tmpdir(), "holdfast-names-"));
  await runOrThrow(["git", "archive", "-o", join(released, "release.tar"), commit]);
  await runOrThrow(["tar", "-xf", "release.tar"], { cwd: released });
  followGoPath(released, ROOT);
});

afterAll(() => rmSync(released, { recursive: true, force: true }));

test.each(Object.entries(LISTERS))("the recorded %s names are intact", async (list, lister) => {
  const recorded = recordedNames(ROOT, list);
  expect(recorded.size).toBeGreaterThan(0);
  expect(breaks(recorded, parse(await lister(ROOT, recorded)))).toEqual([]);
  // An edited list must not hide a break. The commit of 0.9.0 contains no lists.
  if (existsSync(join(released, RECORD, `${list}.txt`)))
    expect(breaks(recordedNames(released, list), recorded)).toEqual([]);
});

test(`apidiff finds no incompatible change since ${version}`, async () => {
  expect(await goBreaks(released, ROOT)).toEqual([]);
});

test(`japicmp finds no incompatible change since ${version}`, async () => {
  expect(await javaBreaks(released, ROOT)).toEqual([]);
});
