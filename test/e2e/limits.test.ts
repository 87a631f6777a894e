/** `npm run bench -- limits` at a twentieth of the limits. The benchmark judges each load itself. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "../tidy/repository.js";

const TIMEOUT_MS = 1_200_000;

// The probe reads the CPU time of the main thread from /proc.
test.runIf(process.platform === "linux")(
  "no input within the limits blocks a node or exhausts its heap",
  async () => {
    const args = [join(ROOT, "dist/bench/limits/main.js"), "--percent=5", "--attempts=5"];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args).catch(
      error => error as { stdout: string; stderr: string },
    );
    const lines = stdout.trim().split("\n");
    expect(lines.filter(line => line.startsWith("FAILED"))).toEqual([]);
    expect(lines.at(-1), stderr).toMatch(/^\d{3} within the bound, .*, 0 failed$/);
  },
  TIMEOUT_MS,
);
