/** The pages list exactly the `HOLDFAST_*` variables that each program reads or sets. */
import { describe, expect, test } from "vitest";
import { environmentNames } from "../../src/server/flags.js";
import { unknownVariables } from "../../src/server/variables.js";
import { filesLike, read } from "../tidy/repository.js";
import { quoted, rows } from "./markdown.js";

const namesIn = (text: string): string[] => text.match(/\bHOLDFAST_[A-Z\d_]*[A-Z\d]\b/g) ?? [];
const sorted = (names: readonly string[]): string[] => [...new Set(names)].sort();

/** Two warning codes and a constant of the build, which only look like variables. */
const LOOKALIKES = ["HOLDFAST_CLOCK_STANDS", "HOLDFAST_EMPTY_TOKEN_FILE", "HOLDFAST_COMMIT"];

/** Returns the variables in the given source files, except in their line and block comments. */
const usedIn = (paths: RegExp): string[] =>
  sorted(
    filesLike(paths)
      .flatMap(({ text }) => namesIn(text.replace(/^\s*(\/\/|\/?\*|#).*/gm, "")))
      .filter(name => !LOOKALIKES.includes(name)),
  );

const TYPESCRIPT = usedIn(/^clients\/typescript\/node\/.*\.ts$/);
/** The command line connects through the TypeScript client. */
const COMMAND_LINE = sorted([...usedIn(/^src\/cli\/.*\.ts$/), ...TYPESCRIPT]);
/** Some clients read HOLDFAST_DISCOVER only to warn that they do not support discovery. */
const withoutDiscovery = (names: string[]): string[] =>
  names.filter(name => name !== "HOLDFAST_DISCOVER");
const LIBRARIES = {
  TypeScript: TYPESCRIPT,
  Python: usedIn(/^clients\/python\/src\/.*\.py$/),
  Go: withoutDiscovery(usedIn(/^clients\/go\/(holdfasttest\/)?\w+(?<!_test)\.go$/)),
  Java: withoutDiscovery(usedIn(/^clients\/java\/holdfast-(client|junit)\/src\/main\/.*\.java$/)),
};

const reference = read("docs/reference/cli.md");
const passed = rows(reference, "| Variable | Set by").flatMap(([names]) => quoted(names));
const readBy = (program: string): string[] =>
  rows(reference, "| Variable | Read by")
    .filter(([, readers = ""]) => readers === "all" || readers.split(", ").includes(program))
    .flatMap(([names]) => quoted(names));

describe("the environment variables", () => {
  test("of the command line are all in the reference", () => {
    expect(sorted([...readBy("command line"), ...passed])).toEqual(COMMAND_LINE);
  });

  test.each(Object.entries(LIBRARIES))(
    "of the %s client are all in the reference",
    (name, used) => {
      expect(sorted(readBy(name))).toEqual(used);
    },
  );

  const ofClients = [...COMMAND_LINE, ...Object.values(LIBRARIES).flat()];

  test("that any page mentions exist", () => {
    // The setup guide gives HOLDFAST_DATADIR as an example of a misspelling.
    const known = new Set([...environmentNames(), ...ofClients, ...LOOKALIKES, "HOLDFAST_DATADIR"]);
    // The upgrade notes name this variable of an application, with which release 0.8.0 collided.
    known.add("HOLDFAST_WORKERS");
    // An upgrade step names this removed variable.
    known.add("HOLDFAST_EXACT_NAMES");
    const unknown = filesLike(/\.md$/).flatMap(({ path, text }) =>
      namesIn(text).flatMap(name => (known.has(name) ? [] : [`${path}: ${name}`])),
    );
    expect(unknown).toEqual([]);
  });

  test("of clients and commands cause no warning in a node that inherits them", () => {
    expect(unknownVariables(Object.fromEntries(ofClients.map(name => [name, "x"])))).toEqual([]);
  });
});
