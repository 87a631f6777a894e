/** Runs CMD for one claim of a long-running worker: a queue item, or a run of a job. */
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { constants } from "node:os";
import type { Held } from "holdfast-client";
import { cannotStart, type End, spawnCommand } from "./child.js";
import type { Guards, Proven } from "./guard.js";
import { Streams, type StreamUse } from "./streams.js";

/**
 * How long CMD has to exit after SIGTERM if it is stopped while its claim is still held. This must
 * be less than 5 s, because the client returns its items to the queue after 5 s, and other workers
 * may then claim the items.
 */
const STOP_WITHIN_MS = 4_000;

export interface ClaimedRun {
  readonly command: readonly string[];
  /** CMD is stopped when the claim's signal is aborted. */
  readonly claim: Pick<Held, "signal"> & Proven;
  /** The bytes for CMD's standard input. */
  readonly input: Uint8Array | string;
  readonly options: Pick<SpawnOptions, "env" | "cwd" | "uid" | "gid">;
  /** If given, CMD's output goes to pipes, which this function must read. */
  readonly readOutput?: StreamUse["readOutput"] & {};
}

export interface ClaimedEnd extends End {
  /**
   * Whether the watchdog may have stopped CMD because the claim was lost or not confirmed in time.
   * If so, no exit code counts as a success.
   */
  readonly wasEnded: boolean;
}

/** Exit codes at or above this value mean that a signal killed the process. */
const KILLED = 128;

/**
 * Runs CMD until it exits, or rejects with CannotStart. CMD leads its own process group, so Ctrl-C
 * in a terminal does not interrupt CMD, and CMD can be stopped together with its children. If the
 * claim is lost, a watchdog stops the group, even if this process has died.
 */
export async function runClaimed(run: ClaimedRun, guards: Guards): Promise<ClaimedEnd> {
  const { claim, options } = run;
  const [program = "", ...args] = run.command;
  const guard = await guards.take();
  const stopProving = guard.keepProving(claim, guards.ttlMs);
  let isLost = false;
  let wasEnded = false;
  const onLost = (): void => {
    isLost = true;
    // A worker that is shutting down still holds the claim, but must not extend CMD's deadline.
    stopProving();
    guard.lost(claim.remainingMs > 0 ? STOP_WITHIN_MS : undefined);
  };
  let streams: Streams | undefined;
  try {
    streams = await Streams.open(run);
    const ownGroup = process.platform !== "win32";
    const child = spawnCommand(program, args, {
      ...options,
      env: { ...options.env, ...guard.expect(ownGroup) },
      stdio: streams.stdio,
      detached: ownGroup,
    });
    if (child.pid !== undefined) guard.watch({ pid: child.pid, ownGroup });
    if (child.pid !== undefined) streams.connect(child);
    if (claim.signal.aborted) onLost();
    else claim.signal.addEventListener("abort", onLost, { once: true });
    const end = await endOf(child, program);
    wasEnded = isLost || (await guard.mayHaveStopped());
    return { ...end, wasEnded };
  } finally {
    streams?.close();
    stopProving();
    claim.signal.removeEventListener("abort", onLost);
    if (isLost || wasEnded) await guard.finishOff();
    else guards.giveBack(guard);
  }
}

function endOf(child: ChildProcess, program: string): Promise<End> {
  return new Promise((resolve, reject) => {
    child.once("error", error => reject(cannotStart(program, error)));
    child.once("exit", (code, signal) => {
      if (signal === null) resolve({ code: code ?? 0, killed: false });
      else resolve({ code: KILLED + constants.signals[signal], killed: true });
    });
  });
}
