import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { cannotStart, spawnCommand } from "../../src/cli/held/child.js";
import { warnOfScript } from "../../src/cli/held/messages.js";
import { scriptProblem } from "../../src/cli/held/script-check.js";

test.each([
  ["#!/bin/sh\r\ntrue\r\n", "utf8", "CRLF"],
  ["#!/bin/bash -e\r\ntrue\r\n", "utf8", "CRLF"],
  ["#!/usr/bin/env python3\r\npass\r\n", "utf8", "CRLF"],
  ["true\r\n", "utf8", "CRLF"],
  ["#!/bin/sh\rtrue\r", "utf8", "CR line endings"],
  ["\ufeff#!/bin/sh\ntrue\n", "utf8", "byte order mark"],
  ["\ufeff#!/bin/sh\ntrue\n", "utf16le", "save it as UTF-8"],
] as const)("%j in %s is reported for its %s", (text, encoding, cause) => {
  expect(scriptProblem(Buffer.from(text, encoding))).toContain(cause);
});

test.each([
  "",
  "#!/bin/sh\nprintf 'a\r'\n",
  "#!/usr/bin/perl -w\r\n1;\r\n",
  "#!/usr/bin/env -S node\r\n",
  "\x7fELF\x02\r\x01\0\0",
])("%j causes no warning", text => {
  expect(scriptProblem(Buffer.from(text))).toBeNull();
});

/** Writes an executable script named `job` into a directory that is first in PATH. */
function script(text: string): string {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-script-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, "job"), text, { mode: 0o755 });
  vi.stubEnv("PATH", `${directory}:${process.env.PATH}`);
  return join(directory, "job");
}

test("the warning names the cause, whether the script is given by its path or found in PATH", () => {
  for (const command of [script("\ufeff#!/bin/sh\ntrue\n"), "job"]) {
    const announce = vi.fn();
    warnOfScript(announce, [command]);
    expect(announce.mock.calls).toEqual([
      ["script-format", expect.stringContaining("job: the script begins with a byte order mark")],
    ]);
  }
});

// Only glibc's execvp is certain to run a file without a valid #! line through /bin/sh.
test.runIf(process.platform === "linux").each(["\ufeff#!/bin/sh\nexit 7\n", "exit 7 #\r\n"])(
  "%j still runs",
  async text => {
    const [code] = await once(spawnCommand(script(text), [], { stdio: "ignore" }), "exit");
    expect(code).toBe(7);
  },
);

test("a script whose #! line ends in CR is not reported as missing", async () => {
  const command = script("#!/bin/sh\r\ntrue\r\n");
  const [error] = await once(spawnCommand(command, [], { stdio: "ignore" }), "error");
  expect(cannotStart(command, error)).toMatchObject({
    exitCode: 126,
    message: expect.stringContaining("the interpreter in the script's #! line was not found"),
  });
});
