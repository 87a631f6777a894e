/**
 * `npm run bench -- queue-kills` in small: items of a work queue and numbers of a sequence, through
 * kills of workers and nodes. The program itself compares what came of it.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "../tidy/repository.js";

test("each item is done once and in order, and numbers have no gap, through kills", async () => {
  const flags = {
    items: 200,
    groups: 20,
    workers: 3,
    drawers: 4,
    "ttl-ms": 1000,
    "worker-kills": 2,
    "node-kills": 1,
    seed: Number(process.env.SEED ?? 1),
  };
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const program = join(ROOT, "dist/bench/queues/kill-run.js");
  const { stdout } = await promisify(execFile)(process.execPath, [program, ...words]).catch(
    error => error as { stdout: string },
  );
  const found = JSON.parse(stdout || "{}") as Record<string, unknown>;
  expect(found).toMatchObject({ items: 200, failed: 1, complaints: [] });
  expect(found.numbers).toBeGreaterThan(10);
});
