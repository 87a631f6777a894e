/** Measures how late a cluster does something, without counting what a busy machine adds. */
import { machineMs } from "./actor.js";
import type { Cluster } from "./cluster.js";

/** A write that takes longer than this was held up by the machine, and counts only this much. */
const MAX_STEP_MS = 100;

/** How much served time may pass between a deadline and its effect. */
export const LATE_MS = 1_000;

/**
 * Waits for `event`, and returns how long the last leader had been serving writes by then. A new
 * leader restarts every TTL, and a stalled leader's lease timers stall with it, so this time never
 * runs ahead of those timers.
 */
export async function servedMsUntil(cluster: Cluster, event: Promise<unknown>): Promise<number> {
  let isOver = false;
  const over = () => {
    isOver = true;
  };
  event.then(over, over);
  let [servedMs, lastMs, lastTerm] = [0, machineMs(), 0];
  await cluster.until("the event whose delay is measured", async () => {
    const leader = await cluster.leader();
    const { status } = await leader.post("/v1/kv/put", { key: "served-time", value: "" });
    const { term } = await leader.status();
    const nowMs = machineMs();
    if (term !== lastTerm) servedMs = 0;
    else if (status === 200) servedMs += Math.min(MAX_STEP_MS, nowMs - lastMs);
    [lastMs, lastTerm] = [nowMs, term];
    return isOver;
  });
  await event;
  return servedMs;
}
