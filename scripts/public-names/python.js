// Lists the names of the Python client and of the pytest plugin, with griffe.
import { dirname, join } from "node:path";
import { runOrThrow } from "../test/commands.js";
import { pathOf } from "../test/programs.js";

/** @type {import("./record.js").Lister} */
export async function pythonNames(root) {
  const python = join(dirname(pathOf("griffe")), "python");
  const words = [python, "scripts/public-names/python_names.py", join(root, "clients/python/src")];
  return (await runOrThrow(words)).split("\n");
}
