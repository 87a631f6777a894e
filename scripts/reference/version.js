import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../test/commands.js";

/** @type {string} */
export const VERSION = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version;
