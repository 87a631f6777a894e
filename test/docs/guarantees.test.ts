/**
 * test/evidence.md names tests and injected bugs that exist, for each of
 * docs/concepts/guarantees.md.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { BUGS } from "../sim/plant/index.js";
import { ROOT, read } from "../tidy/repository.js";

const NUMBERED = ["1", "2", "3", "4", "5", "6", "7", "8", "9"];
const KINDS = [
  "readers, semaphores",
  "several names",
  "deadlocks",
  "break, successor",
  "lock settings",
  "scheduled runs",
  "work queues",
  "tenants of a queue",
  "partitions",
  "sequence keys",
];
const GUARANTEES = [...NUMBERED, ...KINDS];
/** No injected bug removes a limit: the end of each seed checks that nothing is left behind. */
const WITHOUT_BUGS: readonly string[] = ["9"];

interface Proof {
  readonly guarantee: string;
  readonly file: string;
  readonly title: string;
}

/** The rows of the table under this header, as trimmed cells. */
function rowsUnder(header: string, page: string): string[][] {
  const lines = page.split("\n");
  const at = lines.indexOf(header);
  const rows: string[][] = [];
  for (let line = at + 2; at >= 0 && lines[line]?.startsWith("| "); line++) {
    const cells = (lines[line] ?? "").split("|").slice(1, -1);
    rows.push(cells.map(cell => cell.trim()));
  }
  return rows;
}

const proofsOf = (page: string): Proof[] =>
  rowsUnder("| guarantee | test | title |", page).map(
    ([guarantee = "", file = "", title = ""]) => ({
      guarantee,
      file: file.replaceAll("`", ""),
      title,
    }),
  );

const bugsOf = (page: string): Map<string, readonly string[]> =>
  new Map(
    rowsUnder("| guarantee | the simulator checks | injected bugs, among others |", page).map(
      ([guarantee = "", , bugs = ""]) => [
        guarantee,
        [...bugs.matchAll(/"([^"]+)"/g)].map(([, name = ""]) => name),
      ],
    ),
  );

/** Whether the file has such a test, or the script a section with that heading. */
const proves = ({ file, title }: Pick<Proof, "file" | "title">): boolean =>
  existsSync(join(ROOT, file)) &&
  (file.endsWith(".txt")
    ? read(file).split("\n").includes(`# ${title}`)
    : hasTest(read(file), title));

/** Whether `source` has a test of this title: as the first argument of `test(` or `it(`. */
function hasTest(source: string, title: string): boolean {
  return source.split(/\b(?:test|it)\(\s*/).some(part => part.startsWith(JSON.stringify(title)));
}

describe("the guarantees", () => {
  const page = read("docs/concepts/guarantees.md");
  const evidence = read("test/evidence.md");
  const proofs = proofsOf(evidence);
  const bugs = bugsOf(evidence);

  test("are complete, and each has a section, at least two tests and a row for the simulator", () => {
    const sections = [...page.matchAll(/^## (\d)\. /gm)].map(([, number]) => number);
    expect(sections).toEqual(NUMBERED);
    expect([...new Set(proofs.map(({ guarantee }) => guarantee))]).toEqual(GUARANTEES);
    expect([...bugs.keys()]).toEqual(GUARANTEES);
    for (const name of GUARANTEES) {
      const count = proofs.filter(({ guarantee }) => guarantee === name).length;
      expect(count, name).toBeGreaterThanOrEqual(2);
    }
  });

  test("name tests that exist under exactly that title", () => {
    expect(proofs.filter(proof => !proves(proof))).toEqual([]);

    expect(hasTest('test("a b", () => {})', "a b")).toBe(true);
    expect(hasTest('it(\n  "a b",\n', "a b")).toBe(true);
    expect(hasTest('test("a b c", () => {})', "a b")).toBe(false);
    expect(hasTest('// "a b"', "a b")).toBe(false);
    expect(proves({ file: "test/state/testdata/lock-queue.txt", title: "No such passage." })).toBe(
      false,
    );
  });

  test("name injected bugs that the simulator must find", () => {
    const known = new Set(BUGS.map(({ name }) => name));
    for (const [guarantee, names] of bugs) {
      expect(
        names.filter(name => !known.has(name)),
        guarantee,
      ).toEqual([]);
      const least = WITHOUT_BUGS.includes(guarantee) ? 0 : NUMBERED.includes(guarantee) ? 2 : 1;
      expect(names.length, guarantee).toBeGreaterThanOrEqual(least);
    }
  });

  test("are all listed in the table that begins the page", () => {
    const rows = rowsUnder("| Guarantee | Promise | Main condition |", page);
    expect(rows.map(([link = ""]) => /\(#(\d)-/.exec(link)?.[1])).toEqual(NUMBERED);
  });

  test("are followed by a section on what is not guaranteed", () => {
    expect(page).toMatch(/^## Not guaranteed$/m);
  });
});
