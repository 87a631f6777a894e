/**
 * Faults of clocks: suspended machines, wall clocks that are set, and, as a kind of its own, clocks
 * whose rate is outside of the permitted drift. Under that last one clients' beliefs are not
 * checked against the log; tokens, order and everything else are.
 */
import type { Fault } from "./context.js";

/** The machine is suspended: its monotonic clock stops and its wall clock continues. */
const suspend: Fault = context => {
  const node = context.upNode();
  if (node === null) return false;
  const { process } = node;
  const ms = context.timeMs();
  context.note(`suspend ${node.name} for ${ms}`);
  process.pause();
  context.cluster.loop.after(ms, () => {
    process.sleptFor(ms);
    process.resume();
  });
  return true;
};

/** A wall clock is set forwards or backwards. */
const wallJump: Fault = context => {
  const most = context.byHardness(2_000, 60_000, 400_000_000);
  const byMs = context.random.below(2 * most) - most;
  if (context.random.below(2) === 0) {
    const node = context.node();
    node.wallAheadMs += byMs;
    if (node.isUp) node.process.shiftWall(byMs);
    context.note(`wall clock of ${node.name} by ${byMs}`);
    return true;
  }
  const client = context.client();
  client?.process.shiftWall(byMs);
  if (client !== null) context.note(`wall clock of ${client.name} by ${byMs}`);
  return client !== null;
};

/** A clock runs up to twice as fast, or at half its rate. */
const clockRace: Fault = context => {
  const ppm = context.random.below(1_500_000) - 500_000;
  const ms = 500 + 2 * context.timeMs();
  if (context.random.below(3) === 0) {
    const client = context.client();
    client?.process.setDrift(ppm);
    if (client !== null) {
      context.note(`clock of ${client.name} off by ${ppm} ppm`);
      context.standFor(ms, () => client.process.setDrift(0));
    }
    return client !== null;
  }
  const node = context.upNode();
  if (node === null) return false;
  const { process } = node;
  const { truth, nowMs } = context.cluster;
  truth.clocksLieFromMs = Math.min(truth.clocksLieFromMs, nowMs);
  process.setDrift(ppm);
  context.note(`clock of ${node.name} off by ${ppm} ppm`);
  context.standFor(ms, () => process.setDrift(0));
  return true;
};

export const CLOCK_FAULTS = { suspend, wallJump, clockRace } as const;
