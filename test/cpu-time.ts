/**
 * Measures the CPU time of each test file for `npm test` (scripts/test/cpu-times.js). A worker is a
 * process that runs one file at a time. Its CPU time depends little on the machine's load.
 */
import { existsSync, readFileSync } from "node:fs";
import { afterAll, TestRunner } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    cpuSeconds?: number;
  }
}

const STAT = "/proc/self/stat";
const TICKS_PER_SECOND = 100;

/** Linux adds a child's CPU time to its parent when the child exits. Other systems report 0. */
function childSeconds(): number {
  if (!existsSync(STAT)) return 0;
  const stat = readFileSync(STAT, "latin1");
  // The program's name can contain spaces, so the fields are counted from its end.
  const [user, system] = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6 + childSeconds();
}

const before = cpuSeconds();
const { file } = TestRunner.getCurrentSuite();
// The hook that is registered first runs last, after the file has stopped its processes.
afterAll(() => {
  file.meta.cpuSeconds = cpuSeconds() - before;
});
