import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { spawnCommand } from "../../src/cli/held/child.js";
import { scriptProblem } from "../../src/cli/held/script-check.js";

test.each([
  ["#!/bin/sh\r\ntrue\r\n", "utf8", "CRLF"],
  ["#!/bin/bash -e\r\ntrue\r\n", "utf8", "CRLF"],
  ["#!/usr/bin/env python3\r\npass\r\n", "utf8", "CRLF"],
  ["true\r\n", "utf8", "CRLF"],
  ["#!/bin/sh\rtrue\r", "utf8", "CR line endings"],
  ["\ufeff#!/bin/sh\ntrue\n", "utf8", "byte order mark"],
  ["\ufeff#!/bin/sh\ntrue\n", "utf16le", "UTF-16LE"],
] as const)("%j in %s is rejected for its %s", (text, encoding, cause) => {
  expect(scriptProblem(Buffer.from(text, encoding))).toContain(cause);
});

test.each([
  "",
  "#!/bin/sh\nprintf 'a\r'\n",
  "#!/usr/bin/perl -w\r\n1;\r\n",
  "#!/usr/bin/env -S node\r\n",
  "\x7fELF\x02\r\x01\0\0",
])("%j is started", text => {
  expect(scriptProblem(Buffer.from(text))).toBeNull();
});

test("the script is found by its path and in PATH", () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-script-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, "job"), "#!/bin/sh\r\ntrue\r\n", { mode: 0o755 });
  vi.stubEnv("PATH", directory);
  for (const command of ["job", join(directory, "job")])
    expect(() => spawnCommand(command, [], {})).toThrow("job: the script has Windows (CRLF)");
});
