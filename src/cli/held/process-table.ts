/** Lists the processes of this machine, using /proc or, on macOS and BSD, `ps`. */
import { execFileSync } from "node:child_process";
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from "node:fs";

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Null if the system does not report sessions. */
  readonly session: number | null;
  /** Process IDs are reused, so the start time is needed to identify a process. Its unit varies. */
  readonly startedAt: number;
  readonly name: string;
  /** Whether the process has exited, and only waits for its parent to notice. */
  readonly isZombie: boolean;
}

/** What a process has inherited, and keeps when its parent exits. */
export interface Heritage {
  /** The entries of its environment whose names begin with `HOLDFAST_`. */
  readonly variables: readonly string[];
  /** The targets of descriptors 0, 1 and 2. */
  readonly streams: readonly (string | null)[];
}

/** The indexes of the fields in /proc/PID/stat, counted from the first field after the name. */
const FIELD = { state: 0, parent: 1, group: 2, session: 3, threads: 17, startedAt: 19 } as const;

const PS_COLUMNS = ["pid=", "ppid=", "pgid=", "stat=", "lstart=", "comm="];
/** Matches a line of `ps` output, such as "12 1 12 Ss Fri Dec 18 17:38:49 2026 /bin/sh". */
const PS_LINE = /^\s*(\d+)\s+(\d+)\s+(\d+)\s+(\S+)\s+(\S+\s+\S+\s+\S+\s+\S+\s+\S+)\s+(.*)$/;
const PS_WITHIN_MS = 1_000;

/** After this many forks, the process IDs may have wrapped around completely. */
const FORKS_PER_WRAP = 8_192;
/** A new process may not have called exec yet, so its heritage is cached only after this time. */
const SETTLED_MS = 1_000;

/** Returns null if the file cannot be read, usually because its process has exited. */
function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}

const textOf = (path: string): string => attempt(() => readFileSync(path, "latin1")) ?? "";

const statBuffer = Buffer.alloc(1_024);

/** `readFileSync` would take twice as long, which matters for thousands of processes. */
function readStat(pid: number): string {
  const descriptor = openSync(`/proc/${pid}/stat`, "r");
  try {
    return statBuffer.toString("latin1", 0, readSync(descriptor, statBuffer));
  } finally {
    closeSync(descriptor);
  }
}

/** Returns null if the process does not exist, or if the system has no /proc. */
export function entryOf(pid: number): ProcessEntry | null {
  const stat = attempt(() => readStat(pid));
  if (!stat) return null;
  // The name is in parentheses and may contain any character, so the fields follow the last ")".
  const nameEnd = stat.lastIndexOf(")");
  const fields = stat.slice(nameEnd + 2).split(" ", FIELD.startedAt + 1);
  return {
    pid,
    parent: Number(fields[FIELD.parent]),
    group: Number(fields[FIELD.group]),
    session: Number(fields[FIELD.session]),
    startedAt: Number(fields[FIELD.startedAt]),
    name: stat.slice(stat.indexOf("(") + 1, nameEnd),
    // A process whose main thread has exited is shown as a zombie while its other threads work.
    isZombie: /[ZX]/.test(fields[FIELD.state] ?? "") && Number(fields[FIELD.threads]) <= 1,
  };
}

function fromPsLine(line: string): readonly ProcessEntry[] {
  const [, pid, parent, group, state = "", started, path = ""] = PS_LINE.exec(line) ?? [];
  if (pid === undefined) return [];
  const ids = { pid: Number(pid), parent: Number(parent), group: Number(group), session: null };
  const name = path.slice(path.lastIndexOf("/") + 1);
  return [{ ...ids, startedAt: Date.parse(`${started} UTC`), name, isZombie: /^[ZX]/.test(state) }];
}

function fromPs(): readonly ProcessEntry[] {
  const text = execFileSync("ps", ["-A", ...PS_COLUMNS.flatMap(column => ["-o", column])], {
    encoding: "utf8",
    env: { ...process.env, LC_ALL: "C", TZ: "UTC" },
    stdio: ["ignore", "pipe", "ignore"],
    timeout: PS_WITHIN_MS,
  });
  return text.split("\n").flatMap(fromPsLine);
}

/** The process ID that the kernel allocated last, and the number of forks since the boot. */
const allocation = (): { readonly pid: number; readonly forks: number } => ({
  pid: Number(/(\d+)\s*$/.exec(textOf("/proc/loadavg"))?.[1]),
  forks: Number(/^processes (\d+)/m.exec(textOf("/proc/stat"))?.[1]),
});

/**
 * A cache of the process table. An update reads only the processes that are new, so an entry shows
 * a process as it was when it was first seen. Use `current` before acting on an entry.
 */
export class ProcessTable {
  #entries = new Map<number, ProcessEntry>();
  #allocation: ReturnType<typeof allocation> = { pid: Number.NaN, forks: Number.NaN };
  #hasProc = true;
  readonly #heritages = new WeakMap<ProcessEntry, Heritage>();
  /** The heritages that are valid only until the next update. */
  readonly #unsettled = new Map<ProcessEntry, Heritage>();
  readonly #seenAtMs = new WeakMap<ProcessEntry, number>();
  /** Whether a process exited during the last update, and so may have left an unlisted child. */
  hasMissed = false;

  /** The processes by ID. Empty if neither /proc nor `ps` is available. */
  get entries(): ReadonlyMap<number, ProcessEntry> {
    return this.#entries;
  }

  update(): void {
    const [before, now] = [this.#allocation, allocation()];
    this.#allocation = now;
    const pids = (attempt(() => readdirSync("/proc")) ?? []).map(Number).filter(pid => pid > 0);
    // A working /proc lists at least this process.
    this.#hasProc = pids.length > 0;
    this.hasMissed = false;
    this.#unsettled.clear();
    if (!this.#hasProc) {
      this.#entries = new Map(attempt(fromPs)?.map(entry => [entry.pid, entry]));
      return;
    }
    // The kernel allocates IDs in a cycle, so only those between the two readings can be reused.
    // Some sandboxes report no counters, or zeros.
    const isCounted = now.pid > 0 && now.forks > 0 && now.forks - before.forks < FORKS_PER_WRAP;
    const isUnchanged = (pid: number): boolean =>
      before.pid <= now.pid
        ? pid <= before.pid || pid > now.pid
        : pid <= before.pid && pid > now.pid;
    const entries = new Map<number, ProcessEntry>();
    // The newest processes are the most likely to exit, so they are read first.
    for (const pid of pids.reverse()) {
      const cached = isCounted && isUnchanged(pid) ? this.#entries.get(pid) : undefined;
      const entry = cached ?? entryOf(pid);
      if (entry !== null) entries.set(pid, entry);
      if (cached === undefined && entry?.isZombie !== false) this.hasMissed = true;
    }
    this.#entries = entries;
  }

  /** Returns the process as it is now, or null if it is gone. */
  current(entry: ProcessEntry): ProcessEntry | null {
    const now = this.#hasProc ? entryOf(entry.pid) : this.#entries.get(entry.pid);
    return now?.startedAt === entry.startedAt ? now : null;
  }

  /** The result is empty without /proc, and for a process that this user may not debug. */
  heritageOf(entry: ProcessEntry): Heritage {
    if (!this.#hasProc) return { variables: [], streams: [] };
    const cached = this.#heritages.get(entry) ?? this.#unsettled.get(entry);
    if (cached !== undefined) return cached;
    const directory = `/proc/${entry.pid}`;
    const heritage = {
      variables: textOf(`${directory}/environ`).match(/(?<=^|\0)HOLDFAST_[^\0]*/g) ?? [],
      streams: [0, 1, 2].map(fd => attempt(() => readlinkSync(`${directory}/fd/${fd}`))),
    };
    const seenAtMs = this.#seenAtMs.get(entry) ?? performance.now();
    this.#seenAtMs.set(entry, seenAtMs);
    if (performance.now() - seenAtMs >= SETTLED_MS) this.#heritages.set(entry, heritage);
    else this.#unsettled.set(entry, heritage);
    return heritage;
  }
}
