/**
 * Stops a process and all its descendants. If the process leads a process group, the whole group is
 * signalled. In a terminal, the process shares the group of `holdfast` instead, so its descendants
 * are looked up in the process table and signalled individually. The descendants are remembered
 * between lookups, because a process whose parent exits is reparented to init and could not be
 * found again.
 */
import { readFileSync } from "node:fs";
import { type ProcessEntry, processTable } from "./process-table.js";

export interface Target {
  readonly pid: number;
  /** Whether the process leads its own process group. */
  readonly ownGroup: boolean;
}

/** A process in the tree, with the fields that are shown in messages. */
export type Member = Pick<ProcessEntry, "pid" | "name">;

/**
 * The result of sending a signal. `denied` means that the process runs as another user (through
 * `sudo` or a setuid program). Such a process is still running, so `denied` must not be treated as
 * `gone`.
 */
export type Sent = "sent" | "gone" | "denied";

/**
 * Sends a signal. A negative `pid` signals a process group. For a group, the result is `denied`
 * only if none of its processes could be signalled.
 */
export function trySignal(pid: number, signal: NodeJS.Signals | 0): Sent {
  try {
    process.kill(pid, signal);
    return "sent";
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM" ? "denied" : "gone";
  }
}

const identity = ({ pid, startedAt }: ProcessEntry): [number, string] => [pid, startedAt];

export class ProcessTree {
  readonly #target: Target;
  /**
   * The start time of each known process, by process ID. Null until the process table is first
   * read.
   */
  #remembered: Map<number, string> | null = null;

  constructor(target: Target) {
    this.#target = target;
  }

  /** How many processes are remembered. */
  get size(): number {
    return this.#remembered?.size ?? 0;
  }

  get isAlive(): boolean {
    return this.members().length > 0;
  }

  /** Returns the running processes of the tree that the current user is not permitted to signal. */
  denied(): readonly Member[] {
    return this.members().filter(({ pid }) => trySignal(pid, 0) === "denied");
  }

  /** Signals the whole tree. SIGTERM is followed by SIGCONT, so that a stopped process can exit. */
  signal(signal: NodeJS.Signals): void {
    const { pid, ownGroup } = this.#target;
    const pids = ownGroup ? [-pid] : this.members().map(one => one.pid);
    for (const one of pids) {
      trySignal(one, signal);
      if (signal === "SIGTERM") trySignal(one, "SIGCONT");
    }
  }

  /**
   * Returns the running processes, with parents before their children. If the process table is
   * unavailable, only the root process is known.
   */
  members(): readonly Member[] {
    const { pid, ownGroup } = this.#target;
    const all = processTable();
    if (all === null) {
      return trySignal(ownGroup ? -pid : pid, 0) === "gone" ? [] : [{ pid, name: "CMD" }];
    }
    if (ownGroup) return all.filter(one => one.group === pid);
    const known = this.#remembered;
    const isKnown = (one: ProcessEntry): boolean =>
      known === null ? one.pid === pid : known.get(one.pid) === one.startedAt;
    const found = all.filter(isKnown);
    for (let at = 0; at < found.length; at += 1) {
      const parent = found[at]?.pid;
      found.push(...all.filter(one => one.parent === parent && !found.includes(one)));
    }
    // Forget processes that have exited. The map would otherwise grow without limit, because CMD
    // may run for years and keep starting new processes.
    this.#remembered = new Map(found.map(identity));
    return found;
  }
}

/** The environment variable that marks CMD with a random ID for this run. */
export const MARK_VARIABLE = "HOLDFAST_RUN_ID";

/**
 * Returns whether the process's environment contains `variable`. The environment of another user's
 * process cannot be read, but such a process could not be signalled anyway.
 */
function has(pid: number, variable: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`, "latin1").split("\0").includes(variable);
  } catch {
    return false;
  }
}

/**
 * Finds CMD by the mark in its environment, or returns null. This requires /proc, because `ps` does
 * not show environments reliably.
 */
export function findMarked(mark: string, ownGroup: boolean): Target | null {
  const variable = `${MARK_VARIABLE}=${mark}`;
  const found = (processTable() ?? []).filter(({ pid }) => has(pid, variable));
  // CMD's children have inherited the mark, so CMD is the marked process whose parent is not
  // marked.
  const isFirst = ({ parent }: ProcessEntry): boolean => !found.some(({ pid }) => pid === parent);
  const first = found.find(isFirst);
  if (first === undefined) return null;
  return { pid: ownGroup ? first.group : first.pid, ownGroup };
}
