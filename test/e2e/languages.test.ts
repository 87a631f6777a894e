/** A short run of `npm run bench -- languages`, which checks the workers' records itself. */
import { execFile, spawnSync } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "../tidy/repository.js";
import { noPython } from "./harness/program.js";

test("workers in three languages do nothing twice while leaders are killed", async ({ skip }) => {
  if (noPython !== null) return skip(noPython);
  if (spawnSync("go", ["version"]).status !== 0) return skip("the go command is not installed");
  const args = [join(ROOT, "dist/bench/languages/main.js"), "--kills=3"];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args).catch(
    error => error as { stdout: string; stderr: string },
  );
  expect(JSON.parse(stdout || "{}"), stderr).toMatchObject({ kills: 3, violations: [] });
});
