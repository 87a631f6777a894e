/**
 * The watchdog is a separate process that stops CMD when the client can no longer prove that it
 * holds the lock. The watchdog works even if `holdfast` itself was killed or suspended.
 *
 * The watchdog reads messages (see watchdog-protocol.ts) from standard input. If the input closes
 * without a `finished` message, either `holdfast` has died or the lock is lost. The remaining
 * processes of CMD then get SIGTERM immediately, and SIGKILL at the hard deadline.
 */
import { createInterface } from "node:readline";
import { findMarked, type Member, ProcessTree } from "./process-tree.js";
import { GAVE_UP, sleptMs, type WatchdogOrder, type WatchdogReport } from "./watchdog-protocol.js";

/**
 * How often to check whether CMD has exited after SIGTERM. The interval grows as the wait goes on.
 */
const LOOK_MS = 20;
const LOOK_SHARE = 10;
/**
 * The longest interval between two checks of the deadline. Timers do not count time in which the
 * machine is suspended, so one long timer would fire too late after a suspension.
 */
const LONGEST_MS = 1_000;
/**
 * A process in a system call may survive SIGKILL briefly. The watchdog gives up after this long.
 */
const GIVE_UP_NS = 2_000_000_000n;
/**
 * How long to search for CMD by its mark. A newly forked process gets its environment within this
 * time.
 */
const SEEK_NS = 1_000_000_000n;
/**
 * The interval between checks for processes that cannot be killed. It starts at `FIRST_CENSUS_MS`
 * and doubles up to `LAST_CENSUS_MS`. The check is repeated because CMD may change its user at any
 * time, as `sudo` does after prompting for a password.
 */
const FIRST_CENSUS_MS = 250;
const LAST_CENSUS_MS = 60_000;

let tree: ProcessTree | null = null;
let order: WatchdogOrder = {};
let orphaned = false;
let askedNs: bigint | null = null;
let firstKillNs: bigint | null = null;
let firstSeekNs: bigint | null = null;
let timer: NodeJS.Timeout | null = null;
const reported = new Set<number>();

const report = (what: WatchdogReport): void =>
  void process.stdout.write(`${JSON.stringify(what)}\n`);

const named = ({ pid, name }: Member): Member => ({ pid, name });

/**
 * Periodically reports processes that the watchdog would be unable to kill, so that the user can
 * act before the lock is lost.
 */
function census(of: ProcessTree, afterMs: number): void {
  setTimeout(() => {
    if (of !== tree) return;
    const denied = of.denied().filter(({ pid }) => !reported.has(pid));
    for (const { pid } of denied) reported.add(pid);
    if (denied.length > 0) report({ denied: denied.map(named) });
    census(of, Math.min(afterMs * 2, LAST_CENSUS_MS));
  }, afterMs).unref();
}

function carryOut(next: WatchdogOrder): void {
  if (next.finished) process.exit(0);
  if (next.resting) {
    tree = null;
    // Reset the state, so that the next CMD also gets SIGTERM before SIGKILL.
    askedNs = null;
    firstKillNs = null;
    firstSeekNs = null;
    const { mark: _mark, pid: _pid, ownGroup: _ownGroup, ...rest } = order;
    order = rest;
    return;
  }
  order = { ...order, ...next };
  const { pid, ownGroup } = order;
  if (tree === null && pid !== undefined) {
    tree = new ProcessTree({ pid, ownGroup: ownGroup === true });
    // Remember the descendants now, because they can no longer be found once the root process has
    // exited.
    if (ownGroup !== true) tree.members();
    census(tree, FIRST_CENSUS_MS);
  }
  check();
}

function lookAgain(delayMs: number): void {
  if (timer !== null) clearTimeout(timer);
  timer = setTimeout(check, delayMs);
}

function check(): void {
  const { softNs, hardNs } = order;
  const isStarted = tree !== null || order.mark !== undefined;
  if (!isStarted || softNs === undefined || hardNs === undefined) {
    if (orphaned) process.exit(0); // CMD was never started
    return;
  }
  const asleepMs = order.sleepClockMs === undefined ? 0 : sleptMs(order.sleepClockMs);
  const now = process.hrtime.bigint() + BigInt(Math.round(asleepMs * 1e6));
  if (!orphaned && now < BigInt(softNs)) {
    const untilMs = Math.ceil(Number(BigInt(softNs) - now) / 1e6);
    lookAgain(Math.min(untilMs, LONGEST_MS));
    return;
  }
  tree ??= seek(now);
  if (tree !== null) end(tree, now, BigInt(hardNs));
}

/** Looks for CMD by its mark. Returns null if it has not been found yet. */
function seek(now: bigint): ProcessTree | null {
  const { mark = "", ownGroup = false } = order;
  const found = findMarked(mark, ownGroup);
  if (found !== null) return new ProcessTree(found);
  firstSeekNs ??= now;
  const isLate = now >= firstSeekNs + SEEK_NS;
  if (orphaned && isLate) process.exit(0);
  lookAgain(isLate ? LONGEST_MS : LOOK_MS);
  return null;
}

function end(target: ProcessTree, now: bigint, hardNs: bigint): void {
  if (askedNs === null && order.mark !== undefined) report({ stopping: order.mark });
  if (now >= hardNs) {
    target.signal("SIGKILL");
    // Measure the time until giving up from the first SIGKILL, not from `hardNs`. If the machine
    // was suspended, the first SIGKILL can be sent long after `hardNs`.
    firstKillNs ??= now;
    giveUpOn(target, now >= firstKillNs + GIVE_UP_NS);
  } else if (askedNs === null) target.signal("SIGTERM");
  askedNs ??= now;
  if (orphaned && !target.isAlive) process.exit(0);
  const untilHardMs = Math.max(Number(hardNs - now) / 1e6, 1);
  const pauseMs = Math.max(LOOK_MS, Number(now - askedNs) / 1e6 / LOOK_SHARE);
  lookAgain(Math.ceil(Math.min(pauseMs, untilHardMs, LONGEST_MS)));
}

/** Exits if nothing more can be done about the remaining processes of CMD. */
function giveUpOn(target: ProcessTree, isLate: boolean): void {
  const left = target.members();
  if (left.length === 0 && isLate) process.exit(0);
  if (left.length === 0 || !(isLate || target.denied().length === left.length)) return;
  report({ left: left.map(named) });
  process.exit(GAVE_UP);
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const) {
  process.on(signal, () => {}); // Ignore the signal, because the watchdog must outlive CMD.
}
const lines = createInterface({ input: process.stdin });
lines.on("line", line => carryOut(JSON.parse(line) as WatchdogOrder));
lines.on("close", () => {
  orphaned = true;
  check();
});
// A write error means that the parent has exited. The error can be ignored, because the parent's
// exit also closes stdin, and the watchdog reacts to that event.
process.stdout.on("error", () => {});
report({ ready: true });
