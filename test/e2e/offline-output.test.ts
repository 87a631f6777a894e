/** The offline commands treat a failing standard output like the other commands do. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { holdfast } from "./cli/holdfast.js";
import { PROGRAMS } from "./harness/programs.js";

const VERIFY = ["backup", "verify", "-", "--json"];

test.skipIf(!existsSync("/dev/full"))("a full disk makes the command exit with 6", async () => {
  const { code, err } = await holdfast(VERIFY, { input: "no backup", outTo: "/dev/full" });
  expect(code).toBe(6);
  expect(err).toMatch(/\nholdfast: cannot write the output: ENOSPC: .*\n$/);
});

test("a closed pipe does not make the command print a stack trace", async () => {
  const child = spawn(process.execPath, [PROGRAMS.cli, ...VERIFY]);
  // The command writes nothing until it has read its input.
  await once(child.stdout.destroy(), "close");
  child.stdin.end("no backup");
  const [err] = await Promise.all([text(child.stderr), once(child, "exit")]);
  expect(err).toMatch(/^holdfast: .*\n$/);
});
