/**
 * The leader assigns jobs to workers, and reassigns the jobs of dead workers.
 *
 * It writes with `heldBy: leadership`, so the cluster rejects its writes if it was frozen and
 * another process has become the leader.
 */
import { HoldfastError } from "holdfast/client";
import { byKey, ELECTION, follow, JOBS, jobOf, WORKERS } from "./jobs.js";

/** The maximum number of jobs that are assigned to one worker. */
const AHEAD = 2;

/**
 * Leads until `stop` fires or somebody asks for the leadership, then hands over and returns.
 * Rejects if the leadership is lost.
 *
 * @param {import("holdfast/client").Client} hf
 * @param {import("holdfast/client").Leadership} leadership
 * @param {AbortSignal} stop
 * @param {number} version The version of this program.
 */
export async function lead(hf, leadership, stop, version) {
  const leave = AbortSignal.any([stop, leadership.yieldSignal]);
  const signal = AbortSignal.any([leave, leadership.signal]);
  try {
    for await (const fleet of follow(hf, "fleet/", signal)) await plan(hf, leadership, fleet);
  } catch (error) {
    if (leadership.signal.aborted) throw leadership.signal.reason;
    if (!leave.aborted) throw error;
  }
  await handOver(hf, leadership, version);
}

/**
 * @param {import("holdfast/client").Client} hf
 * @param {import("holdfast/client").Leadership} leadership
 * @param {Map<string, import("./jobs.js").Entry>} fleet
 */
async function plan(hf, leadership, fleet) {
  /** How many jobs each worker has. @type {Map<string, number>} */
  const load = new Map();
  const unplanned = [];
  for (const key of fleet.keys())
    if (key.startsWith(`${WORKERS}/`)) load.set(key.slice(WORKERS.length + 1), 0);
  for (const entry of fleet.values()) {
    if (!entry.key.startsWith(`${JOBS}/`)) continue;
    const { worker, result } = jobOf(entry);
    if (result !== undefined) continue;
    const has = worker === undefined ? undefined : load.get(worker);
    if (worker === undefined || has === undefined) unplanned.push(entry);
    else load.set(worker, has + 1);
  }
  for (const entry of unplanned.sort(byKey)) {
    const [worker, has = AHEAD] = [...load].sort((a, b) => a[1] - b[1])[0] ?? [];
    if (worker === undefined || has >= AHEAD) return;
    load.set(worker, has + 1);
    await assign(hf, leadership, fleet, entry, worker);
  }
}

/**
 * @param {import("holdfast/client").Client} hf
 * @param {import("holdfast/client").Leadership} leadership
 * @param {Map<string, import("./jobs.js").Entry>} fleet
 * @param {import("./jobs.js").Entry} entry
 * @param {string} worker
 */
async function assign(hf, leadership, fleet, entry, worker) {
  const value = JSON.stringify({ ...jobOf(entry), worker, term: leadership.token });
  const guard = { ifRevision: entry.modRevision, heldBy: leadership };
  try {
    const { revision } = await hf.kv.put(entry.key, value, guard);
    // Update the local copy without waiting for the watch.
    fleet.set(entry.key, { ...entry, value, modRevision: revision });
  } catch (error) {
    // The job was changed or deleted in the meantime, which the watch will report.
    if (!(error instanceof HoldfastError && error.code === "CONDITION_FAILED")) throw error;
  }
}

/**
 * Hands over to a candidate with a newer version, if there is one. Leadership then moves only once
 * during a rolling update, instead of passing to processes that are about to be stopped.
 *
 * @param {import("holdfast/client").Client} hf
 * @param {import("holdfast/client").Leadership} leadership
 * @param {number} version
 */
async function handOver(hf, leadership, version) {
  const { waiters } = await hf.lock(ELECTION).inspect();
  const heir = waiters.find(({ labels }) => Number(labels?.version) > version);
  try {
    await leadership.handOver(heir === undefined ? {} : { to: heir.key });
  } catch (error) {
    // That candidate is gone: hand over to the next one.
    if (!(error instanceof HoldfastError && error.code === "NOT_IN_LINE")) throw error;
    await leadership.handOver();
  }
}
