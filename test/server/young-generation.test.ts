import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "../tidy/repository.js";

const MODULE = pathToFileURL(join(ROOT, "dist/server/young-generation.js"));

/** Fills half of the heap, and prints the largest size of a semi-space in MiB. */
const PROGRAM = `
  import { setImmediate } from "node:timers/promises";
  import { getHeapSpaceStatistics } from "node:v8";
  import { limitYoungGeneration } from "${MODULE}";

  limitYoungGeneration(256 * 2 ** 20);
  const kept = [];
  let largest = 0;
  while (kept.length < 128) {
    kept.push(Array.from({ length: 16_384 }, (_, n) => ({ a: n, b: n, c: n, d: n })));
    const young = getHeapSpaceStatistics().find(space => space.space_name === "new_space");
    // V8 overfills a full space while it waits for concurrent marking. That is not its size.
    if (young.space_available_size > 2 ** 20)
      largest = Math.max(largest, young.space_used_size + young.space_available_size);
    await setImmediate();
  }
  process.stdout.write(String(largest / 2 ** 20));
`;

test("a semi-space grows, but only to a 16th of a small heap", async () => {
  const flags = ["--max-old-space-size=256", "--input-type=module", "--eval", PROGRAM];
  const env = { ...process.env, NODE_OPTIONS: "" };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, flags, { env });
  expect(stderr).toBe("");
  expect(Number(stdout)).toBeGreaterThan(2);
  expect(Number(stdout)).toBeLessThanOrEqual(16);
});
