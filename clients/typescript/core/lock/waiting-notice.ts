/**
 * While the program is waiting for a lock, prints one line to the terminal that names the holder.
 * After a restart, the holder is often the program's previous process, because a killed process
 * keeps its locks until its lease expires.
 */
import type { ClientContext } from "../context.js";
import { holdersOf } from "../protocol/parse.js";
import type { Holder } from "./lock-types.js";

const AFTER_MS = 2000;
/** Limits the rate of notices, because a program may wait for thousands of locks. */
const MIN_INTERVAL_MS = 10_000;

const lastNotices = new WeakMap<ClientContext, number>();

/**
 * Prints a notice if the request for the lock `name` is not granted soon. `granted` is the promise
 * of that request, which has just been sent.
 */
export function noticeWaiting(
  context: ClientContext,
  name: string,
  granted: Promise<unknown>,
): void {
  const { platform } = context;
  const { notice } = platform;
  if (notice === undefined) return;
  const cancel = platform.after(AFTER_MS, () => {
    const nowMs = platform.monotonicMs();
    if (nowMs - (lastNotices.get(context) ?? Number.NEGATIVE_INFINITY) < MIN_INTERVAL_MS) return;
    lastNotices.set(context, nowMs);
    // Ignore errors, because a role may allow acquiring the lock but not inspecting it.
    describe(context, name).then(notice, () => {});
  });
  granted.then(cancel, cancel);
}

async function describe(context: ClientContext, name: string): Promise<string> {
  const holders = await context.request("lock.inspect", { name }, undefined, ok =>
    holdersOf(ok.holders),
  );
  const [holder] = holders;
  if (holder === undefined) return `waiting for the lock ${name}`;
  const who = holder.owner ?? "an unnamed client";
  const others = holders.length > 1 ? ` and ${holders.length - 1} others` : "";
  const renewed = await renewal(context, holder).catch(() => "");
  return `waiting for the lock ${name}: held by ${who}${others} for ${seconds(holder.sinceMs)}${renewed}`;
}

async function renewal(context: ClientContext, { lease }: Holder): Promise<string> {
  if (lease === undefined) return "";
  const { ttlMs, remainingMs } = await context.request("lease.get", { lease }, undefined, ok => ok);
  const agoMs = Number(ttlMs) - Number(remainingMs);
  return `, last renewed ${seconds(agoMs)} ago, expires in ${seconds(Number(remainingMs))}`;
}

const seconds = (ms: number): string => `${Math.max(Math.round(ms / 1000), 0)} s`;
