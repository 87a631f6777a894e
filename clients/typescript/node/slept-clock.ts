/** Measures how long the machine has been suspended, on platforms that allow it. */
import { accessSync } from "node:fs";
import { uptime } from "node:os";
import { performance } from "node:perf_hooks";
import type { Platform } from "../core/index.js";

/**
 * On Linux, the monotonic clock stops while the machine is suspended. The uptime keeps counting
 * and, unlike the wall clock, cannot be set. On other systems, Node's monotonic clock keeps
 * running.
 *
 * Returns an empty object if the uptime has a resolution of one second, which is too coarse. That
 * is the case in Bun, in Deno, and in Node without /proc. Under `node --permission`, /proc cannot
 * be checked and is treated as missing.
 */
export function sleptClock({
  platform,
  versions,
}: Pick<NodeJS.Process, "platform" | "versions"> = process): Pick<Platform, "sleptMs"> {
  if ("bun" in versions || "deno" in versions) return {};
  if (platform !== "linux") return { sleptMs: () => 0 };
  try {
    accessSync("/proc/uptime");
  } catch {
    return {};
  }
  return { sleptMs: () => uptime() * 1000 - performance.now() };
}
