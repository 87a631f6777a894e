/** Lists the processes of this machine, using /proc or, on macOS and BSD, `ps`. */
import { execFileSync } from "node:child_process";
import { closeSync, openSync, readdirSync, readlinkSync, readSync } from "node:fs";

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

const OWN_VARIABLE = /HOLDFAST_(?<=(?:^|\0)HOLDFAST_)[^\0]*/g;

/** Returns null if the file cannot be read, usually because its process has exited. */
function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}

const buffer = Buffer.alloc(65_536);

/**
 * Reads a file in /proc, which fills the buffer unless the file ends. `readFileSync` would take
 * several times as long, which matters for thousands of processes.
 */
function readWhole(path: string): string {
  const descriptor = openSync(path, "r");
  try {
    let text = "";
    for (let length = buffer.length; length === buffer.length; ) {
      length = readSync(descriptor, buffer);
      text += buffer.toString("latin1", 0, length);
    }
    return text;
  } finally {
    closeSync(descriptor);
  }
}

const textOf = (path: string): string => attempt(() => readWhole(path)) ?? "";

/** A /proc that was mounted in another PID namespace lists other processes under the same IDs. */
const hasOwnProc = (): boolean => attempt(() => readlinkSync("/proc/self")) === String(process.pid);

/** Returns null if the process does not exist, or if the system has no usable /proc. */
export const entryOf = (pid: number): ProcessEntry | null => (hasOwnProc() ? readEntry(pid) : null);

function readEntry(pid: number): ProcessEntry | null {
  const stat = textOf(`/proc/${pid}/stat`);
  if (stat === "") return null;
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

/** Caches what a process has inherited, which is read only on demand. */
interface Heritage {
  /** When the process was first listed. */
  readonly seenMs: number;
  /** The last version of the table for which the fields below are valid. */
  validUntil: number;
  variables: readonly string[] | null;
  streams: readonly string[] | null;
}

/**
 * A cache of the process table. An update reads only the processes that are new, so an entry shows
 * a process as it was when it was first seen. Use `current` before acting on an entry.
 */
export class ProcessTable {
  #entries = new Map<number, ProcessEntry>();
  #allocation: ReturnType<typeof allocation> = { pid: Number.NaN, forks: Number.NaN };
  #hasProc = true;
  #relatives: Map<number, ProcessEntry[]> | null = null;
  /** Counts the updates. */
  #version = 0;
  readonly #heritages = new WeakMap<ProcessEntry, Heritage>();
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
    this.#hasProc = pids.length > 0 && hasOwnProc();
    this.hasMissed = false;
    this.#version += 1;
    this.#relatives = null;
    if (!this.#hasProc) {
      // On Linux, `ps` would read the same foreign /proc.
      const listed = pids.length > 0 && process.platform === "linux" ? [] : attempt(fromPs);
      this.#entries = new Map(listed?.map(entry => [entry.pid, entry]));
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
    const seenMs = performance.now();
    // The newest processes are the most likely to exit, so they are read first.
    for (const pid of pids.reverse()) {
      const cached = isCounted && isUnchanged(pid) ? this.#entries.get(pid) : undefined;
      const entry = cached ?? readEntry(pid);
      if (entry !== null) entries.set(pid, entry);
      if (entry !== null && cached === undefined)
        this.#heritages.set(entry, { seenMs, validUntil: 0, variables: null, streams: null });
      if (cached === undefined && entry?.isZombie !== false) this.hasMissed = true;
    }
    this.#entries = entries;
  }

  /** Returns the processes that have `id` as their parent, their group or their session. */
  relativesOf(id: number): readonly ProcessEntry[] {
    if (this.#relatives === null) {
      const relatives = new Map<number, ProcessEntry[]>();
      const add = (key: number, entry: ProcessEntry): unknown =>
        relatives.get(key)?.push(entry) ?? relatives.set(key, [entry]);
      for (const entry of this.#entries.values()) {
        const { parent, group, session } = entry;
        add(parent, entry);
        if (group !== parent) add(group, entry);
        if (session !== null && session !== parent && session !== group) add(session, entry);
      }
      this.#relatives = relatives;
    }
    return this.#relatives.get(id) ?? [];
  }

  /** Returns the process as it is now, or null if it is gone. */
  current(entry: ProcessEntry): ProcessEntry | null {
    const now = this.#hasProc ? readEntry(entry.pid) : this.#entries.get(entry.pid);
    return now?.startedAt === entry.startedAt ? now : null;
  }

  /**
   * Returns the entries of the process's environment whose names begin with `HOLDFAST_`. The result
   * is empty without /proc, and for a process that this user may not debug.
   */
  variablesOf(pid: number): readonly string[] {
    const heritage = this.#heritageOf(pid);
    if (heritage === undefined) return [];
    heritage.variables ??= textOf(`/proc/${pid}/environ`).match(OWN_VARIABLE) ?? [];
    return heritage.variables;
  }

  /** Returns the targets of descriptors 0, 1 and 2, with the same limits as `variablesOf`. */
  streamsOf(pid: number): readonly string[] {
    const heritage = this.#heritageOf(pid);
    if (heritage === undefined) return [];
    const targetOf = (fd: number) => attempt(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? [];
    heritage.streams ??= [0, 1, 2].flatMap(targetOf);
    return heritage.streams;
  }

  #heritageOf(pid: number): Heritage | undefined {
    const entry = this.#entries.get(pid);
    const heritage = entry && this.#heritages.get(entry);
    if (heritage === undefined || heritage.validUntil >= this.#version) return heritage;
    const isSettled = performance.now() - heritage.seenMs >= SETTLED_MS;
    const validUntil = isSettled ? Number.POSITIVE_INFINITY : this.#version;
    return Object.assign(heritage, { validUntil, variables: null, streams: null });
  }
}
