/**
 * Detects scripts that were saved on Windows, in order to explain failures that are otherwise
 * confusing. If `#!/bin/sh` is followed by CR, the kernel reports that the command is missing. If
 * the script starts with a byte order mark, the kernel does not recognize the `#!` line, and
 * /bin/sh runs the script regardless of its language.
 *
 * Some of these scripts work anyway, so a detected problem never prevents a script from being
 * started.
 */
import type { SpawnOptions } from "node:child_process";
import { accessSync, closeSync, constants, openSync, readSync, statSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { hasByteOrderMark } from "holdfast-protocol";

/** Linux reads at most this many bytes of a `#!` line. */
const HEAD_BYTES = 256;
const MAX_FIELDS = 4;
const SHELL = /[/ ](ba|da|k|z|a)?sh\s/;

/** Describes what is wrong with the format of a script that begins with `head`, or returns null. */
export function scriptProblem(head: Buffer): string | null {
  if (hasByteOrderMark(head))
    return (
      "begins with a byte order mark, so any #! line is ignored and /bin/sh runs it; save it " +
      "as UTF-8 without BOM"
    );
  if (head.includes(0)) return null;
  const [line = ""] = head.toString("latin1").split("\n");
  const at = line.indexOf("\r");
  if (at < 0) return null;
  if (at < line.length - 1) return "has CR line endings; convert them to LF (mac2unix)";
  // If the `#!` line has an argument, the CR becomes part of that argument. Interpreters such as
  // Perl accept this.
  const hasArgument = /^#!\s*(\S*\/env\s+\S+|(?!\S*\/env\s)\S+)[ \t]+\S/.test(line);
  if (hasArgument && !SHELL.test(line)) return null;
  return "has Windows (CRLF) line endings; convert them to LF (dos2unix)";
}

function isProgram(path: string): boolean {
  try {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false;
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

type Surroundings = Pick<SpawnOptions, "env" | "cwd">;

/** Returns a message if `command` is a script in a problematic format, otherwise null. */
export function problemOfCommand(
  command: string,
  { env = process.env, cwd = "" }: Surroundings = {},
): string | null {
  if (process.platform === "win32") return null;
  const directories = (env.PATH ?? "").split(delimiter);
  const paths = command.includes("/") ? [command] : directories.map(one => join(one, command));
  const path = paths.map(one => (cwd === "" ? one : resolve(String(cwd), one))).find(isProgram);
  if (path === undefined) return null;
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    const head = Buffer.alloc(HEAD_BYTES);
    const problem = scriptProblem(head.subarray(0, readSync(descriptor, head)));
    return problem === null ? null : `${command}: the script ${problem}`;
  } catch {
    return null; // A program can be executable without being readable.
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/**
 * Checks the files that a shell names in its last message, such as "sh: 1: ./a.sh: not found". The
 * position of the name depends on the shell and its language, so the first fields are all tried.
 */
export function problemInMessage(message: string, surroundings: Surroundings): string | null {
  const names = message.split(": ", MAX_FIELDS).reverse();
  return names.map(name => problemOfCommand(name, surroundings)).find(Boolean) ?? null;
}
