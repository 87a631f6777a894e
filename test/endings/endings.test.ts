/** Each client's table of how work ends names tests that exist, and covers all of its sites. */
import { describe, expect, test } from "vitest";
import { PATHS, read } from "../tidy/repository.js";
import type { ClientEndings, Proof } from "./table.js";

const TABLES = PATHS.flatMap(path => /^test\/endings\/clients\/(\w+)\.ts$/.exec(path)?.[1] ?? []);
const IS_TEST = /_test\.go$|\/src\/test\//;

function proofsOf({ cells }: ClientEndings): Proof[] {
  const rows = Object.values(cells).filter(row => !("absent" in row));
  return rows.flatMap(row => Object.values(row).flatMap(cell => ("absent" in cell ? [] : cell)));
}

test("every client library has a table", () => {
  const folders = new Set(PATHS.flatMap(path => /^clients\/([^/]+)\//.exec(path)?.[1] ?? []));
  folders.delete("conformance");
  expect([...TABLES].sort()).toEqual([...folders].sort());
});

describe.each(TABLES)("how work ends in the %s client", async name => {
  const { ENDINGS }: { ENDINGS: ClientEndings } = await import(`./clients/${name}.ts`);

  test("every cell names tests that exist", () => {
    const exists = ({ file, title }: Proof): boolean =>
      PATHS.includes(file) && read(file).includes(title);
    expect(proofsOf(ENDINGS).filter(proof => !exists(proof))).toEqual([]);
  });

  test("every site in the source has a row, and every row has a site", () => {
    const { directory, pattern, kinds } = ENDINGS.sites;
    const sites = PATHS.filter(path => path.startsWith(directory) && !IS_TEST.test(path))
      .filter(path => pattern.test(read(path)))
      .map(path => path.slice(directory.length));
    expect(sites).toEqual(Object.keys(kinds).sort());
    const rows = Object.entries(ENDINGS.cells).flatMap(([kind, row]) =>
      "absent" in row ? [] : kind,
    );
    expect([...new Set(Object.values(kinds).flat())].sort()).toEqual(rows.sort());
  });
});
