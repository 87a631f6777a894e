/** Runs CMD once for one item of `queue work -- CMD`, with the item's value on standard input. */
import type { ChildProcess } from "node:child_process";
import { constants } from "node:os";
import type { Item } from "holdfast-client";
import { cannotStart, inEnvironment, spawnCommand } from "./child.js";
import type { Guards } from "./guard.js";

/**
 * How long CMD has to exit after SIGTERM when the worker shuts down. This must be less than 5 s,
 * because the client returns its items to the queue after 5 s, and other workers may then claim the
 * items.
 */
const STOP_WITHIN_MS = 4_000;

/** Exit codes at or above this value mean that a signal killed the process. */
const KILLED = 128;

const environmentOf = (item: Item<unknown>): Readonly<Record<string, string>> => ({
  HOLDFAST_ITEM_ID: String(item.id),
  HOLDFAST_ITEM_ATTEMPT: String(item.attempt),
  HOLDFAST_ITEM_GROUP: inEnvironment(item.group ?? ""),
  HOLDFAST_FENCING_TOKEN: String(item.token),
});

export interface ItemRun {
  /** CMD's exit code, or 128 + the signal number if a signal killed CMD. */
  readonly code: number;
  /** Whether the watchdog stopped CMD because the claim could not be confirmed in time. */
  readonly wasEnded: boolean;
}

/**
 * Runs CMD until it exits, or rejects with CannotStart. CMD leads its own process group, so Ctrl-C
 * in a terminal does not interrupt CMD, and CMD can be stopped together with its children. If the
 * claim on the item is lost, a watchdog stops the group, even if this process has died.
 */
export async function runForItem(
  [program = "", ...args]: readonly string[],
  item: Item<Uint8Array>,
  guards: Guards,
): Promise<ItemRun> {
  const guard = await guards.take();
  const stopProving = guard.keepProving(item, guards.ttlMs);
  let isLost = false;
  let wasEnded = false;
  const onLost = (): void => {
    isLost = true;
    // A worker that is shutting down still holds the item, but must not extend CMD's deadline.
    stopProving();
    guard.lost(item.remainingMs > 0 ? STOP_WITHIN_MS : undefined);
  };
  try {
    const ownGroup = process.platform !== "win32";
    const child = spawnCommand(program, args, {
      env: { ...process.env, ...environmentOf(item), ...guard.expect(ownGroup) },
      stdio: ["pipe", "inherit", "inherit"],
      detached: ownGroup,
    });
    if (child.pid !== undefined) guard.watch({ pid: child.pid, ownGroup });
    // Ignore write errors, because CMD does not have to read its input.
    child.stdin?.on("error", () => {});
    child.stdin?.end(item.value);
    if (item.signal.aborted) onLost();
    else item.signal.addEventListener("abort", onLost, { once: true });
    const code = await exitCodeOf(child, program);
    // Once the deadline has passed, another worker may claim the item, even if this process has not
    // noticed yet.
    wasEnded = code >= KILLED && (isLost || guard.isOverdue);
    return { code, wasEnded };
  } finally {
    stopProving();
    item.signal.removeEventListener("abort", onLost);
    if (isLost || wasEnded) await guard.finishOff();
    else guards.giveBack(guard);
  }
}

function exitCodeOf(child: ChildProcess, program: string): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once("error", error => reject(cannotStart(program, error)));
    child.once("exit", (code, killedBy) =>
      resolve(killedBy === null ? (code ?? 0) : KILLED + constants.signals[killedBy]),
    );
  });
}
