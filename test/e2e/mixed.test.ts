/**
 * Expensive and well-behaved clients at the same time: real nodes and the programs of `npm run
 * bench -- mixed`, for some seconds. Well-behaved clients keep their locks and get responses to
 * their writes, and the leader stays.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const PROGRAM = fileURLToPath(new URL("../../dist/bench/mixed/main.js", import.meta.url));
const KINDS = ["reading transactions", "writing transactions", "large values", "a crash loop"];

test("nobody loses a lock because of others, and there is no election", async () => {
  const args = ["--seconds=12", "--ttl-ms=8000", "--at-once", "--judge", `--only=${KINDS}`];
  const child = spawn(process.execPath, [PROGRAM, ...args], { stdio: ["ignore", "pipe", "pipe"] });
  let said = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", text => {
      said += text;
    });
  const [code] = await once(child, "close");
  expect(code, said).toBe(0);
  expect(said).toContain("all of them at once");
});
