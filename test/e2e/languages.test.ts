/** A short run of `npm run bench -- languages`, which checks the workers' records itself. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { javaHomeOf, pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";

test("workers in four languages do nothing twice while leaders are killed", async () => {
  const env = { ...process.env, ...GO_BUILD, JAVA_HOME: javaHomeOf(pathOf("java")) };
  const args = [
    join(ROOT, "dist/bench/languages/main.js"),
    "--kills=3",
    `--maven=${pathOf("maven")}`,
  ];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { env }).catch(
    error => error as { stdout: string; stderr: string },
  );
  expect(JSON.parse(stdout || "{}"), stderr).toMatchObject({ kills: 3, violations: [] });
});
