/**
 * Finds and signals the processes of one run: CMD and all its descendants. No single property
 * identifies them, because a process can leave its group and its session, lose its parent, and
 * replace its environment. A process that is not older than CMD is a member if any of these holds:
 *
 * - It was a member at the last look, or its parent is a member.
 * - It is in a session or a process group that a member has created.
 * - Its environment contains the run's mark.
 * - It is an orphan, and one of its standard streams is a pipe that was created for the run.
 */
import type { ProcessEntry, ProcessTable } from "./process-table.js";

/** The environment variable that marks CMD with a random ID for this run. */
export const MARK_VARIABLE = "HOLDFAST_RUN_ID";
/** Lists the marks of the runs around a nested `holdfast`, separated by spaces. */
export const OUTER_MARKS_VARIABLE = "HOLDFAST_OUTER_RUN_IDS";

/** What is known about a run before CMD starts. */
export interface Origin {
  readonly mark: string;
  /** The targets of the links in /proc to the run's pipes. */
  readonly pipes: readonly string[];
  /** The `holdfast` process, or null without /proc. Its session and group contain strangers. */
  readonly host: Pick<ProcessEntry, "startedAt" | "group" | "session"> | null;
}

/** The process of CMD itself. */
export interface Root {
  readonly pid: number;
  /** Whether the process leads its own session and process group. */
  readonly ownGroup: boolean;
  /** Absent without /proc. */
  readonly startedAt?: number;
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

const idsOf = ({ group, session }: Pick<ProcessEntry, "group" | "session">): number[] =>
  session === null ? [group] : [group, session];

export class ProcessTree {
  readonly #table: ProcessTable;
  readonly #origin: Origin;
  #root: Root | null = null;
  /** The start time before which no member can have started. */
  #since: number;
  /** The members at the last look, including zombies. Parents usually precede their children. */
  #members = new Map<number, ProcessEntry>();
  /** The start times of the processes that are known to be members. Null if it is unknown. */
  #known = new Map<number, number | null>();
  /** The IDs of the groups and sessions that members have created. Both are process IDs. */
  #owned = new Set<number>();
  /** The arguments for kill(2) that have been suspended and not yet killed. */
  readonly #frozen = new Set<number>();

  constructor(table: ProcessTable, origin: Origin) {
    this.#table = table;
    this.#origin = origin;
    this.#since = origin.host?.startedAt ?? 0;
  }

  /** Until this call, CMD can be found only by its mark and its pipes. */
  started(root: Root): void {
    this.#root = root;
    this.#since = root.startedAt ?? this.#since;
    this.#known.set(root.pid, root.startedAt ?? null);
    if (root.ownGroup) this.#owned.add(root.pid);
  }

  /** The running processes at the last look. Without a process table, only CMD is known. */
  get members(): readonly Member[] {
    const root = this.#root;
    if (this.#table.entries.size > 0 || root === null)
      return [...this.#members.values()].flatMap(({ pid, name, isZombie }) =>
        isZombie ? [] : [{ pid, name }],
      );
    const isGone = trySignal(root.ownGroup ? -root.pid : root.pid, 0) === "gone";
    return isGone ? [] : [{ pid: root.pid, name: "CMD" }];
  }

  /** The members that the current user is not permitted to signal. */
  get denied(): readonly Member[] {
    return this.members.filter(({ pid }) => trySignal(pid, 0) === "denied");
  }

  /**
   * Updates the members from the table's last update. Only a thorough look reads environments and
   * descriptors, which is slower and can block while the other process waits for a disk.
   */
  look(isThorough: boolean): void {
    const { entries } = this.#table;
    if (entries.size === 0) return;
    for (const id of this.#owned) if (this.#isLedByStranger(id)) this.#owned.delete(id);
    this.#members = new Map();
    let rest = [...entries.values()].filter(({ startedAt }) => startedAt >= this.#since);
    rest.sort((a, b) => a.startedAt - b.startedAt || a.pid - b.pid);
    // An entry may be outdated, so its relation is checked again after it has been read again.
    const byRelation = (entry: ProcessEntry): boolean =>
      this.#isRelated(entry) && this.#adopt(entry, now => this.#isRelated(now));
    const byHeritage = (entry: ProcessEntry): boolean =>
      this.#hasInherited(entry) && this.#adopt(entry, () => true);
    if (isThorough) rest = rest.filter(entry => !byRelation(entry) && !byHeritage(entry));
    for (let count = -1; count !== rest.length; ) {
      count = rest.length;
      rest = rest.filter(entry => !byRelation(entry));
    }
    // CMD may run for years, and the IDs of empty groups and exited processes are reused.
    const members = [...this.#members.values()];
    this.#known = new Map(members.map(({ pid, startedAt }) => [pid, startedAt]));
    const inUse = new Set(members.flatMap(idsOf));
    for (const id of this.#owned)
      if (!inUse.has(id) && trySignal(-id, 0) === "gone") this.#owned.delete(id);
  }

  /**
   * Sends SIGTERM once to the members that a new look finds. With `sparesNested`, the commands of a
   * nested `holdfast` are left to that process.
   */
  terminate(sent: Set<number>, isThorough: boolean, sparesNested = false): void {
    this.look(isThorough);
    for (const target of this.#targets(sent, sparesNested)) {
      trySignal(target, "SIGTERM");
      trySignal(target, "SIGCONT"); // A suspended process could not handle the signal.
    }
  }

  /** Suspends the members that a new look finds. Returns whether any were not yet suspended. */
  freeze(isThorough: boolean): boolean {
    this.look(isThorough);
    const targets = this.#targets(this.#frozen, false);
    for (const target of targets) trySignal(target, "SIGSTOP");
    return targets.length > 0;
  }

  /** Kills the members that have been suspended. */
  killFrozen(): void {
    for (const target of this.#frozen) trySignal(target, "SIGKILL");
    this.#frozen.clear();
  }

  /**
   * Returns the arguments for kill(2) that are not yet in `done`, and adds them. Groups are
   * preferred, because the kernel signals a whole group before any of its processes can fork.
   */
  #targets(done: Set<number>, sparesNested: boolean): readonly number[] {
    const targets = new Set(sparesNested ? [] : [...this.#owned].map(id => -id));
    for (const member of this.#members.values()) {
      if (member.isZombie || (sparesNested && this.#isNested(member))) continue;
      const isInGroup = this.#owned.has(member.group) && !done.has(member.pid);
      targets.add(isInGroup ? -member.group : member.pid);
    }
    const root = this.#root;
    if (this.#table.entries.size === 0 && root !== null)
      targets.add(root.ownGroup ? -root.pid : root.pid);
    const fresh = [...targets].filter(target => !done.has(target));
    for (const target of fresh) done.add(target);
    return fresh;
  }

  #isKnown({ pid, startedAt }: ProcessEntry): boolean {
    const known = this.#known.get(pid);
    return known === null || known === startedAt;
  }

  #isRelated(entry: ProcessEntry): boolean {
    if (this.#isKnown(entry) || this.#members.has(entry.parent)) return true;
    return idsOf(entry).some(id => this.#owned.has(id));
  }

  #hasInherited(entry: ProcessEntry): boolean {
    if (entry.isZombie) return false;
    const { mark, pipes } = this.#origin;
    const { variables, streams } = this.#table.heritageOf(entry);
    const marks = variables.filter(
      one => one.startsWith(`${MARK_VARIABLE}=`) || one.startsWith(`${OUTER_MARKS_VARIABLE}=`),
    );
    if (marks.some(one => one.includes(mark))) return true;
    if (marks.length > 0 || !streams.some(link => link !== null && pipes.includes(link)))
      return false;
    // Any process of this user can open the pipe in /proc. The orphans of CMD, however, are adopted
    // by init or by a process that is older than CMD and in another session.
    const now = this.#table.current(entry);
    const parent = this.#table.entries.get(now?.parent ?? 0);
    return (
      parent === undefined || (parent.startedAt < this.#since && parent.session !== now?.session)
    );
  }

  #isNested(member: ProcessEntry): boolean {
    const entry = this.#table.entries.get(member.pid) ?? member;
    const isOuter = (one: string): boolean =>
      one.startsWith(`${OUTER_MARKS_VARIABLE}=`) && one.includes(this.#origin.mark);
    return this.#table.heritageOf(entry).variables.some(isOuter);
  }

  /** Makes the process a member if it still exists and `holds` is true of its current state. */
  #adopt(entry: ProcessEntry, holds: (now: ProcessEntry) => boolean): boolean {
    const now = this.#table.current(entry);
    if (now === null || !holds(now)) return false;
    this.#members.set(now.pid, now);
    this.#known.set(now.pid, now.startedAt);
    for (const id of idsOf(now)) if (!this.#owned.has(id) && this.#isOwn(id)) this.#owned.add(id);
    return true;
  }

  #isLedByStranger(id: number): boolean {
    const leader = this.#table.entries.get(id);
    return leader !== undefined && !this.#isKnown(leader);
  }

  /**
   * Whether a member has created this group or session of a member. That is not certain if the
   * leader has exited, because a service such as atd may have started a process with the mark.
   */
  #isOwn(id: number): boolean {
    // kill(2) gives -1 and 0 other meanings. /proc shows 0 for an ID in another namespace.
    if (id <= 1) return false;
    if (this.#members.has(id)) return true;
    const { host } = this.#origin;
    if (host === null || idsOf(host).includes(id)) return false;
    const leader = this.#table.entries.get(id);
    if (leader !== undefined && !leader.isZombie) return false;
    const isOlder = (entry: ProcessEntry): boolean =>
      entry.startedAt < this.#since && idsOf(entry).includes(id);
    if ([...this.#table.entries.values()].some(isOlder)) return false;
    if (leader !== undefined) this.#known.set(id, leader.startedAt);
    return true;
  }
}
