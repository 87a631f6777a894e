/** What every result file records about its run. */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { cpus, loadavg, tmpdir, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

export interface Measured {
  readonly at: string;
  /** See `measuredCommit`. */
  readonly commit: string;
  readonly command: string;
  readonly machine: {
    readonly cpu: string;
    readonly cores: number;
    readonly memoryGib: number;
    readonly node: string;
    /** The load average before the run, which shows whether the machine had other work. */
    readonly load: number;
  };
  readonly rounds: number;
  /** The versions of the other systems. */
  readonly peers?: Readonly<Record<string, string>>;
}

export const REPOSITORY = fileURLToPath(new URL("../..", import.meta.url));

/** The files that can change a figure. */
const CODE = [
  ...["src", "clients", "bench", "scripts", "package*.json"],
  ...[":!*.md", ":!bench/results", ":!bench/publish/page.ts", ":!bench/publish/sections.ts"],
];

/**
 * Returns the last commit that changed the measured code, with `-dirty` if that code has
 * uncommitted changes, or `unknown` outside a clone. Committing results or pages does not change
 * the answer, so one part of a published run can be repeated later.
 */
export function measuredCommit(repository = REPOSITORY): string {
  const git = (...args: string[]): string =>
    execFileSync("git", [...args, "--", ...CODE], { cwd: repository, stdio: "pipe" }).toString();
  try {
    const commit = git("log", "-1", "--format=%H").slice(0, 8);
    return git("status", "--porcelain") === "" ? commit : `${commit}-dirty`;
  } catch {
    return "unknown";
  }
}

/** Call this before the run. */
export function measured(command: string, rounds: number): Measured {
  return {
    at: new Date().toISOString(),
    commit: measuredCommit(),
    command,
    machine: {
      cpu: cpus()[0]?.model.trim() ?? "",
      cores: cpus().length,
      memoryGib: Math.round(totalmem() / 2 ** 30),
      node: process.version,
      load: loadavg()[0] ?? 0,
    },
    rounds,
  };
}

/** Returns the command that starts the benchmark `name` with these options. */
export const commandOf = (name: string, options = process.argv.slice(2)): string =>
  ["npm run bench --", name, ...options].join(" ");

/** Writes to `output`, or else to the temporary directory, and returns the path. */
export function writeResult(name: string, result: object, output: string | undefined): string {
  const file = output ?? join(tmpdir(), `holdfast-${name}`);
  mkdirSync(dirname(file), { recursive: true });
  const text = `${JSON.stringify(result, null, 2)}\n`;
  writeFileSync(file, file.endsWith(".gz") ? gzipSync(text) : text);
  return file;
}
