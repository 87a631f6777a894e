/** Changes the behaviour of Node in a `holdfast` process and its watchdog. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/**
 * Returns the environment for a `holdfast` that first runs the CommonJS code `inHoldfast`. The
 * watchdog ignores NODE_OPTIONS, so `inWatchdog` is put in front of the watchdog's text.
 */
export function preloading(inHoldfast: string, inWatchdog = ""): Record<string, string> {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-preload-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "preload.cjs");
  const patch = `
    const fs = require("node:fs"), { readFileSync } = fs;
    fs.readFileSync = (path, ...rest) => String(path).endsWith("/watchdog.cjs")
      ? ${JSON.stringify(`{ ${inWatchdog} }\n`)} + readFileSync(path, "utf8")
      : readFileSync(path, ...rest);`;
  writeFileSync(file, `{ ${inHoldfast} }\n${inWatchdog === "" ? "" : patch}`);
  return { NODE_OPTIONS: `--require=${file}` };
}
