/**
 * The simulator injects bugs into the built product by replacing pieces of text (test/sim/plant). A
 * change of such a piece must change the bug, too.
 */
import { readFileSync } from "node:fs";
import { parseAst } from "vite";
import { afterAll, expect, test } from "vitest";
import { BUGS } from "../sim/plant/index.js";
import { type Change, injected } from "../sim/tool/injection.js";

/** Returns the variables and private members that a module uses, but declares nowhere. */
function undeclared(source: string): string[] {
  const [used, declared] = [new Set<string>(), new Set<string>()];
  const visit = (node: unknown, names: Set<string>): void => {
    if (typeof node !== "object" || node === null) return;
    const { type, name, computed } = node as { type?: string; name: string; computed?: boolean };
    if (type === "Identifier") names.add(name);
    for (const [role, child] of Object.entries(node)) {
      if (child?.type === "PrivateIdentifier")
        (role === "key" ? declared : used).add(`#${child.name}`);
      else if (["id", "param", "params", "local"].includes(role)) visit(child, declared);
      else if (computed || !["key", "property"].includes(role)) visit(child, names);
    }
  };
  visit(parseAst(source), used);
  return [...used].filter(name => !declared.has(name) && !(name in globalThis));
}

/** Returns the reasons why a change does not fit its file. */
function misfits(change: Change): string[] {
  try {
    const source = readFileSync(new URL(`../../${change.file}`, import.meta.url), "utf8");
    const known = undeclared(injected(source, new Map()));
    return undeclared(injected(source, new Map([[0, change]])))
      .filter(name => !known.includes(name))
      .map(name => `${name} is not declared`);
  } catch (error) {
    return [(error as Error).message];
  }
}

test("each injected bug matches its text exactly once, and uses only names that exist", () => {
  expect(BUGS.flatMap(bug => misfits(bug).map(why => `${bug.name}: ${why}`))).toEqual([]);
});

const FILE = "clients/typescript/dist/core/session/lease.js";
const FIND = "return aheadMs - this.#wallAheadMs >";

test.each(["return renamed >", "return this.#renamed >", "return ( >"])(
  "%s does not fit",
  replace => {
    expect(misfits({ file: FILE, find: FIND, replace: FIND })).toEqual([]);
    expect(misfits({ file: FILE, find: FIND, replace })).toHaveLength(1);
  },
);

// The simulator's processes inherit them, and vitest's make them load sources instead of built files.
const ownArguments = process.execArgv;
process.execArgv = [];
afterAll(() => {
  process.execArgv = ownArguments;
});

test("a text that names an unknown variable finds no bug, also where it ends the process", async () => {
  const built = new URL("../../dist/sim/tool/plant.js", import.meta.url).href;
  const { huntAll } = (await import(built)) as typeof import("../sim/tool/plant.js");
  const texts = ["return renamed >", "setImmediate(() => renamed); return 0 >"];
  const overrides = { workloads: ["locker"], operator: false, calm: true, workMs: 1_000 };
  const bugs = texts.map(replace => {
    return { name: replace, file: FILE, find: FIND, replace, withinSeeds: 1, why: "", overrides };
  });
  const hunts = await huntAll(bugs, 1, () => {});
  const refused = expect.stringContaining("renamed is not defined");
  expect(hunts).toMatchObject([
    { found: null, refused },
    { found: null, refused },
  ]);
});
