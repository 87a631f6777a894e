/**
 * The protocol between `holdfast` and its watchdog. Each message is one line of JSON on the
 * watchdog's standard input or output.
 *
 * A client can prove that it holds a lock until `newest echoed stamp + ttl × 0.99 − margin`. No
 * other client can acquire the lock until the margin has passed as well, so CMD must stop within
 * the margin. The first half of the margin gives CMD time to exit after SIGTERM, and the second
 * half gives the kernel time to carry out SIGKILL.
 */
import { existsSync } from "node:fs";
import { uptime } from "node:os";
import type { Member } from "./process-tree.js";

export interface WatchdogOrder {
  /**
   * The value of MARK_VARIABLE in the environment of the CMD that is about to start. The watchdog
   * uses this value to find CMD if `holdfast` is killed or suspended before sending `pid`.
   */
  readonly mark?: string;
  /** The process to stop. Absent until CMD has started. */
  readonly pid?: number;
  readonly ownGroup?: boolean;
  /**
   * When CMD gets SIGTERM, in monotonic nanoseconds (`process.hrtime.bigint()`) as a decimal
   * string.
   */
  readonly softNs?: string;
  /** When the remaining processes of CMD get SIGKILL. */
  readonly hardNs?: string;
  /**
   * The value of `sleepClockMs()` when the deadlines were computed. It is used to detect whether
   * the machine has been suspended since then.
   */
  readonly sleepClockMs?: number;
  /** CMD exited while the grant was held, and another CMD may follow. */
  readonly resting?: true;
  /** CMD exited while the lock was held, so the watchdog can exit. */
  readonly finished?: true;
}

export interface WatchdogReport {
  /** The first message, sent when the watchdog is ready. */
  readonly ready?: true;
  /** The `mark` of a CMD. The watchdog sends this message before its first signal to that CMD. */
  readonly stopping?: string;
  /** Processes that run as another user and cannot be killed. Each is reported once. */
  readonly denied?: readonly Member[];
  /** The last message. It lists the processes that survived all attempts to kill them. */
  readonly left?: readonly Member[];
}

/**
 * The watchdog's exit code if it could not kill all processes. The watchdog is not restarted in
 * that case.
 */
export const GAVE_UP = 3;

/** Returns the client's safety margin. The watchdog must use the same margin. */
export const marginMsOf = (ttlMs: number): number => ttlMs / 5;

const graceNs = (marginMs: number): bigint => BigInt(Math.floor(marginMs * 1e6)) / 2n;

/** Computes the deadlines for a lock that is proven to be held for `remainingMs` after `nowNs`. */
export function provenDeadlines(nowNs: bigint, remainingMs: number, marginMs: number) {
  const soft = nowNs + BigInt(Math.floor(Math.max(0, remainingMs) * 1e6));
  return { softNs: String(soft), hardNs: String(soft + graceNs(marginMs)) };
}

/**
 * Computes the deadlines for a lock that was lost at `nowNs`. CMD gets SIGTERM immediately, and
 * SIGKILL no later than the previous hard deadline.
 */
export function lostDeadlines(nowNs: bigint, hardNs: string | undefined, marginMs: number) {
  const hard = nowNs + graceNs(marginMs);
  const last = hardNs === undefined ? hard : BigInt(hardNs);
  return { softNs: String(nowNs), hardNs: String(last < hard ? last : hard) };
}

/** Suspensions shorter than this are ignored. /proc/uptime has a resolution of only 10 ms. */
const GRAIN_MS = 100;

/**
 * Suspended time is measured only on Linux, and only if /proc is available. Without /proc, Linux
 * reports the uptime in whole seconds, which is too coarse. Other systems either include suspended
 * time in the monotonic clock or have no suitable clock.
 */
const isKnown = process.platform === "linux" && existsSync("/proc/uptime");

/**
 * Returns the total time for which the machine has been suspended. Only the difference between two
 * results is meaningful.
 *
 * On Linux, the monotonic clock stops while the machine is suspended, but leases keep expiring in
 * the cluster. Deadlines on that clock alone would therefore pass too late. Suspended time is
 * measured with the uptime, which keeps counting during a suspension and, unlike the wall clock,
 * cannot be adjusted.
 */
export const sleepClockMs = (): number =>
  isKnown ? uptime() * 1_000 - Number(process.hrtime.bigint() / 1_000_000n) : 0;

/** How long the machine was suspended since `sinceMs`, a value of {@link sleepClockMs}. */
export function sleptMs(sinceMs: number): number {
  const ms = sleepClockMs() - sinceMs;
  return ms > GRAIN_MS ? ms : 0;
}
