// Finds the helpers of test files, so that a changed helper selects the suites that use it.
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "./commands.js";

/** The product is not followed, because tests with processes run it without importing it. */
export const isTestCode = (/** @type {string} */ path) => /^(test|bench)\/.*\.ts$/.test(path);

/**
 * Returns the files, and the test code that they import directly or indirectly.
 * @param {readonly string[]} files
 */
export function testCodeOf(files) {
  const found = new Set(files);
  // The loop also visits the files that it adds.
  for (const file of found)
    for (const [, name] of readFileSync(join(ROOT, file), "utf8").matchAll(/"(\.[^"\n]+)\.js"/g)) {
      const path = join(dirname(file), `${name}.ts`);
      if (isTestCode(path) && existsSync(join(ROOT, path))) found.add(path);
    }
  return found;
}
