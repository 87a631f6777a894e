// Lists the names of the Go modules, and compares their types with apidiff.
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { ROOT, runOrThrow } from "../test/commands.js";
import { GO_BUILD } from "../test/installers.js";
import { pathOf } from "../test/programs.js";
import { inScratch } from "./scratch.js";

/** @type {import("./record.js").Lister} */
export async function goNames(root) {
  const words = [pathOf("go"), "run", join(ROOT, "scripts/public-names/go_names.go")];
  return (await runOrThrow(words, { cwd: join(root, "clients/go"), env: GO_BUILD })).split("\n");
}

/** @type {(cwd: string, ...args: string[]) => Promise<string>} */
function apidiff(cwd, ...args) {
  const [, module = ""] = /^module (\S+)/m.exec(readFileSync(join(cwd, "go.mod"), "utf8")) ?? [];
  return runOrThrow([pathOf("apidiff"), "-m", ...args, module], { cwd, env: GO_BUILD });
}

/**
 * Returns the incompatible changes between two source trees.
 * @type {(released: string, current: string) => Promise<string[]>}
 */
export const goBreaks = (released, current) =>
  inScratch(async scratch => {
    const modules = readdirSync(join(released, "clients/go"), { recursive: true, encoding: "utf8" })
      .filter(path => basename(path) === "go.mod")
      .map(path => join("clients/go", dirname(path)));
    const types = join(scratch, "types");
    const changes = [];
    for (const module of modules) {
      await apidiff(join(released, module), "-w", types);
      const report = await apidiff(join(current, module), "-incompatible", types);
      for (const [, change] of report.matchAll(/^- (.+)/gm)) changes.push(`${module}: ${change}`);
    }
    return changes;
  });
