/**
 * Lists the processes of this machine, using /proc or, on macOS and BSD, `ps`. Zombies are omitted.
 */
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Process IDs are reused, so the start time is needed to identify a process. */
  readonly startedAt: string;
  readonly name: string;
}

/**
 * The indexes of the fields in /proc/PID/stat, counted from the first field after the process name.
 */
const PARENT = 1;
const GROUP = 2;
const STARTED_AT = 19;

const PS_COLUMNS = ["pid=", "ppid=", "pgid=", "stat=", "lstart=", "comm="];
/** Matches a line of `ps` output, such as "12 1 12 Ss Fri Dec 18 17:38:49 2026 /bin/sh". */
const PS_LINE = /^\s*(\d+)\s+(\d+)\s+(\d+)\s+(\S+)\s+(\S+\s+\S+\s+\S+\s+\S+\s+\S+)\s+(.*)$/;
const PS_WITHIN_MS = 1_000;

const hasEnded = (state: string | undefined): boolean => /^[ZX]/.test(state ?? "Z");

/** Returns null if the process does not exist or is a zombie. */
function fromProc(pid: string): ProcessEntry | null {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, "latin1");
  } catch {
    return null;
  }
  // The process name is in parentheses and may contain any character, so the other fields begin
  // after the last ")".
  const nameEnd = stat.lastIndexOf(")");
  const fields = stat.slice(nameEnd + 2).split(" ");
  if (hasEnded(fields[0])) return null;
  return {
    pid: Number(pid),
    parent: Number(fields[PARENT]),
    group: Number(fields[GROUP]),
    startedAt: fields[STARTED_AT] ?? "",
    name: stat.slice(stat.indexOf("(") + 1, nameEnd),
  };
}

function fromPsLine(line: string): readonly ProcessEntry[] {
  const [, pid, parent, group, state, startedAt = "", name = ""] = PS_LINE.exec(line) ?? [];
  if (pid === undefined || hasEnded(state)) return [];
  const ids = { pid: Number(pid), parent: Number(parent), group: Number(group) };
  return [{ ...ids, startedAt, name: name.slice(name.lastIndexOf("/") + 1) }];
}

/**
 * Loads node:child_process lazily. Every watchdog imports this file, so a static import would slow
 * down every watchdog's start.
 */
const childProcess = (): typeof import("node:child_process") =>
  createRequire(import.meta.url)("node:child_process") as typeof import("node:child_process");

/** Returns null if `ps` is unavailable. */
function fromPs(): readonly ProcessEntry[] | null {
  const columns = PS_COLUMNS.flatMap(column => ["-o", column]);
  try {
    const text = childProcess().execFileSync("ps", ["-A", ...columns], {
      encoding: "utf8",
      env: { ...process.env, LC_ALL: "C" },
      stdio: ["ignore", "pipe", "ignore"],
      timeout: PS_WITHIN_MS,
    });
    return text.split("\n").flatMap(fromPsLine);
  } catch {
    return null;
  }
}

/** Returns null if neither /proc nor `ps` is available. */
export function processTable(): readonly ProcessEntry[] | null {
  let names: readonly string[];
  try {
    names = readdirSync("/proc").filter(name => /^\d+$/.test(name));
  } catch {
    names = [];
  }
  // A working /proc lists at least this process. If the list is empty, fall back to `ps`.
  if (names.length === 0) return fromPs();
  return names.flatMap(pid => fromProc(pid) ?? []);
}
