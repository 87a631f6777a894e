/** Prints a line about the clients, the nodes and the CPUs at regular intervals. */
import { setTimeout as sleep } from "node:timers/promises";
import { type CpuTimes, percentBetween } from "./cpu.js";
import type { Drivers } from "./drivers.js";
import { type FleetSystem, type NodeState, statesOf } from "./systems.js";

/** A node counts its open files for each scrape, which is expensive with a large fleet. */
const EVERY_MS = 10_000;

function describeNodes(states: readonly NodeState[]): string {
  const list = (name: Exclude<keyof NodeState, "isLeader">): string =>
    states.map(state => state[name] ?? "-").join("/");
  const leader = states.findIndex(({ isLeader }) => isLeader);
  const leads = leader < 0 ? "no leader responds" : `leader n${leader + 1}`;
  if (states.every(({ term }) => term === null)) return leads;
  return (
    `${leads}, term ${list("term")}, connections ${list("connections")}, ` +
    `queued handshakes ${list("queuedHandshakes")}, queued input ${list("queuedInput")}`
  );
}

/** Runs until a driver exits. */
export async function printProgress(
  system: FleetSystem,
  drivers: Drivers,
  readCpu: () => CpuTimes,
): Promise<never> {
  const first = readCpu();
  for (let before = first; ; ) {
    await sleep(Math.max(before.atMs + EVERY_MS - performance.now(), 0));
    const now = readCpu();
    const cpu = percentBetween(before, now);
    before = now;
    const [counts, states] = await Promise.all([drivers.ask("count"), statesOf(system)]);
    const dials = counts.dials === undefined ? "" : `, dials ${counts.dials}`;
    console.error(
      `${Math.round((now.atMs - first.atMs) / 1000)} s: holding ${counts.holding}, ` +
        `lost ${counts.lost}, writing ${counts.writing}${dials}; ${describeNodes(states)}; ` +
        `CPU: nodes ${cpu.nodes}%, drivers ${cpu.drivers}%, others ${cpu.others + cpu.stolen}%`,
    );
  }
}
