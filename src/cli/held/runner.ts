/**
 * The one way to run CMD while a lock or a claim is held, for `lock`, `elect`, `once`, `cron` and
 * the `work` commands. If CMD succeeds, the processes that it leaves behind live on. In every
 * other case, the run finishes only when all of its processes have exited.
 */
import type { SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { cannotStart, type End, endOf, hostCannotStart, spawnCommand } from "./child.js";
import { Guard, type GuardEvents, type Proven } from "./guard.js";
import type { KillMode } from "./kill-mode.js";
import { Streams, type StreamUse } from "./streams.js";
import { watchdog } from "./watchdog-link.js";
import { IS_WINDOWS } from "./windows/system.js";

/** The default time between SIGTERM and SIGKILL while the lock or claim is still held. */
export const KILL_AFTER_MS = 10_000;

/** Describes the process to start. */
export interface Process extends StreamUse {
  readonly command: readonly string[];
  readonly options: Pick<SpawnOptions, "env" | "cwd" | "uid" | "gid">;
  /** If true, CMD stays in this process group, so that it can read from the terminal. */
  readonly sharesTerminal?: boolean;
}

export interface Supervision {
  readonly held: Proven;
  readonly ttlMs: number;
  readonly events: GuardEvents;
  /** The time between SIGTERM and SIGKILL for the processes that a failed CMD leaves behind. */
  readonly killAfterMs?: number | undefined;
  /** Selects the processes that `terminate` and `requestStop` signal. The default is `all`. */
  readonly killMode?: KillMode | undefined;
  /** Called just before the start. If it returns false, CMD is not started. */
  mayStart?(): boolean;
  /** Called when CMD has started. */
  onStart(running: Running): void;
  /** Called when CMD has exited. If it returns true, the exit is not a normal end. */
  wasInterrupted?(end: End): boolean;
}

/** The calls have no effect after the run has finished. */
export interface Running extends Pick<Guard, "stop"> {
  readonly pid: number;
  terminate(): void;
  requestStop(graceMs: number): void;
}

export interface RunEnd extends End {
  /** Whether CMD may have been told to stop. If so, no exit code counts as a success. */
  readonly wasStopped: boolean;
  /** Whether the reason was that the watchdog could not be restarted. */
  readonly wasUnwatched: boolean;
}

/**
 * Starts the watchdog ahead of the first run, while the installation is certain to exist. A failure
 * is reported when a run needs the watchdog.
 */
export const prepareToRun = (): void => void watchdog.start().catch(() => {});

async function start(what: Process, streams: Streams, guard: Guard, supervision: Supervision) {
  const { command, options, sharesTerminal = false } = what;
  const [program = "", ...args] = command;
  // On Windows, a detached CMD would have no console, and each of its children would open a window.
  const ownGroup = !sharesTerminal && !IS_WINDOWS;
  const child = spawnCommand(program, args, {
    ...options,
    env: { ...options.env, ...guard.environment },
    stdio: streams.stdio,
    detached: ownGroup,
  });
  const { pid } = child;
  if (pid === undefined) throw cannotStart(program, (await once(child, "error"))[0], options.cwd);
  guard.started(pid, ownGroup);
  streams.connect(child);
  const { killMode = "all" } = supervision;
  supervision.onStart({
    pid,
    stop: ms => guard.stop(ms),
    terminate: () => guard.terminate(killMode),
    requestStop: ms => guard.requestStop(killMode, ms),
  });
  return endOf(child);
}

/**
 * Runs CMD under the watchdog. Resolves with null if CMD was not started, because the lock was lost
 * or `mayStart` returned false. Rejects with CannotStart.
 */
export async function runSupervised(
  what: Process,
  supervision: Supervision,
): Promise<RunEnd | null> {
  const { held, ttlMs, events, killAfterMs = KILL_AFTER_MS } = supervision;
  await watchdog.start();
  const streams = await Streams.open(what).catch((error: unknown) => {
    throw hostCannotStart("the pipes for CMD cannot be created", error);
  });
  let guard: Guard | undefined;
  try {
    if (held.remainingMs === 0 || supervision.mayStart?.() === false) return null;
    guard = new Guard(held, ttlMs, streams.links, events);
    const end = await start(what, streams, guard, supervision);
    const wasStopped = await guard.mayHaveStopped();
    if (supervision.wasInterrupted?.(end) || wasStopped || end.code !== 0)
      await guard.stopRest(killAfterMs);
    return { ...end, wasStopped, wasUnwatched: guard.isUnwatched };
  } finally {
    guard?.release();
    streams.close();
  }
}
