/**
 * Sends the last message of a process that exits with an error. A supervisor may restart the
 * process every few seconds, so a marker file keeps the same message from flooding the chat.
 */
import { lstat, unlink, writeFile } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import type { Announce } from "../held/messages.js";
import { Delivery } from "./delivery.js";
import type { Event } from "./events.js";
import { shownCause } from "./host-problems.js";
import { hashOf } from "./progress.js";
import { CLOCK, type Destination, keyOf } from "./setup.js";

const REPEAT_AFTER_MS = 3_600_000;
/** The longest delay of the exit. */
const SEND_WITHIN_MS = 10_000;

/** Ignores another user's file, which must not be able to suppress the message. */
async function isRecent(marker: string): Promise<boolean> {
  const entry = await lstat(marker).catch(() => null);
  if (entry === null || entry.uid !== (process.getuid?.() ?? entry.uid)) return false;
  return Math.abs(Date.now() - entry.mtimeMs) < REPEAT_AFTER_MS;
}

/** Follows no symbolic link. If the file cannot be written, the next exit is reported again. */
async function renew(marker: string): Promise<void> {
  await unlink(marker).catch(() => {});
  await writeFile(marker, "", { flag: "wx", mode: 0o600 }).catch(() => {});
}

/** Makes one attempt, and never rejects. */
export async function reportExit(
  destination: Destination,
  { owner, cause }: { readonly owner: string; readonly cause: string },
  announce: Announce,
): Promise<void> {
  const key = keyOf(destination, [hostname(), destination.cluster, cause]);
  const marker = join(tmpdir(), `holdfast-exit-${key}`);
  if (await isRecent(marker))
    return announce("not-sent", "the same error was already reported in the last hour");
  const beganAtMs = Date.now();
  const problem = `${beganAtMs}-${hashOf(owner)}`;
  const event: Event = {
    id: `${problem}-began`,
    event: "began",
    problem,
    code: "host-exited",
    kind: "host",
    name: owner,
    severity: "critical",
    beganAtMs,
    cause: shownCause(cause),
    advice: "Fix the error, and start the process again.",
  };
  const delivery = new Delivery(destination.channel, CLOCK, announce, { retries: false });
  delivery.start([event], new Map(), () => {});
  await delivery.finish(SEND_WITHIN_MS);
  if (!delivery.isFailing) await renew(marker);
}
