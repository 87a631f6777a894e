/** Memory cgroups below the cgroup of this process. They are removed when the process exits. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");

const undoSteps: (() => void)[] = [];

/** A cgroup stays busy until the kernel has removed its killed processes, so steps are retried. */
function undoAll(): void {
  for (const undo of undoSteps.toReversed())
    for (let triesLeft = 100; triesLeft >= 0; triesLeft--)
      try {
        undo();
        break;
      } catch (error) {
        if (triesLeft === 0) console.error(`cannot clean up a cgroup: ${error}`);
        else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
      }
}

function createGroup(parent: string, name: string): string {
  const group = join(parent, `holdfast-bench-${process.pid}-${name}`);
  mkdirSync(group);
  if (undoSteps.push(() => rmdirSync(group)) === 1) process.once("exit", undoAll);
  return group;
}

const processesIn = (group: string): string[] =>
  read(group, "cgroup.procs").split("\n").filter(Boolean);

function moveProcesses(from: string, to: string): void {
  for (const pid of processesIn(from)) writeFileSync(join(to, "cgroup.procs"), pid);
}

function withAncestors(pid: string): string[] {
  const parent = /^PPid:\s+(\d+)/m.exec(read("/proc", pid, "status"))?.[1] ?? "0";
  return parent === "0" ? [pid] : [pid, ...withAncestors(parent)];
}

/**
 * In cgroup v2, a cgroup that contains processes cannot limit its children. The benchmark therefore
 * moves itself and its callers into a child, but only if the cgroup contains no other process.
 */
function enableMemoryController(own: string): void {
  const control = join(own, "cgroup.subtree_control");
  if (read(control).includes("memory")) return;
  const callers = withAncestors(`${process.pid}`);
  if (!processesIn(own).every(pid => callers.includes(pid))) throw new Error(`${own} is shared`);
  const leaf = createGroup(own, "callers");
  undoSteps.push(() => moveProcesses(leaf, own));
  moveProcesses(own, leaf);
  writeFileSync(control, "+memory");
  undoSteps.push(() => writeFileSync(control, "-memory"));
}

const membership = existsSync("/proc/self/cgroup") ? read("/proc/self/cgroup") : "";

export interface Cgroup {
  /** A process joins the cgroup by writing its id to this file. */
  readonly joinFile: string;
  /** The number of processes that the kernel has killed for exceeding the limit. */
  oomKills(): number;
}

/** Returns null if this process may not create a memory cgroup. */
export function createCgroup(name: string, limitBytes: number): Cgroup | null {
  const v1 = /^\d+:memory:(.*)/m.exec(membership)?.[1];
  const v2 = /^0::(.*)/m.exec(membership)?.[1] ?? "";
  const own = v1 === undefined ? join(ROOT, v2) : join(ROOT, "memory", v1);
  const [limit, swap, events] =
    v1 === undefined
      ? (["memory.max", "memory.swap.max", "memory.events"] as const)
      : (["memory.limit_in_bytes", "memory.swappiness", "memory.oom_control"] as const);
  try {
    if (v1 === undefined) enableMemoryController(own);
    const group = createGroup(own, name);
    writeFileSync(join(group, limit), `${limitBytes}`, { flag: "r+" });
    if (existsSync(join(group, swap))) writeFileSync(join(group, swap), "0");
    return {
      joinFile: join(group, "cgroup.procs"),
      oomKills: () => Number(/^oom_kill (\d+)/m.exec(read(group, events))?.[1] ?? 0),
    };
  } catch {
    return null;
  }
}
