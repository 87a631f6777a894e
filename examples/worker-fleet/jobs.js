/**
 * The processes of the fleet communicate only through these keys:
 *
 * - `fleet/jobs/<number>` is one job. A client appends the key, the leader assigns a worker, and
 *   that worker adds the result. Each write is conditional on the revision that was read, so each
 *   step happens once.
 * - `fleet/workers/<name>` is a live worker. The key is deleted with the worker's lease.
 * - `fleet/leader` is the election.
 */
import { HoldfastError } from "holdfast/client";

export const JOBS = "fleet/jobs";
export const WORKERS = "fleet/workers";
export const ELECTION = "fleet/leader";

/**
 * @typedef {object} Job
 * @property {string} work What is to be done.
 * @property {string} [worker] The worker that it was given to.
 * @property {number} [term] The fencing token of the leader that gave it.
 * @property {string} [result] The result of a finished job.
 *
 * @typedef {object} Entry A key.
 * @property {string} key
 * @property {string} value
 * @property {number} modRevision
 */

/** @param {Entry} entry @returns {Job} */
export const jobOf = entry => JSON.parse(entry.value);

/** Sorts jobs by the time of submission. @param {Entry} a @param {Entry} b */
export const byKey = (a, b) => (a.key < b.key ? -1 : 1);

/**
 * Yields all keys below a prefix, again after every change. They may be out of date: writes that
 * depend on them need `ifRevision`.
 *
 * @param {import("holdfast/client").Client} hf
 * @param {string} prefix
 * @param {AbortSignal} signal
 * @returns {AsyncGenerator<Map<string, Entry>, never>}
 */
export async function* follow(hf, prefix, signal) {
  for (;;) {
    // The list includes everything up to this revision, and the watch reports later changes.
    const { revision } = await hf.cluster.status({ signal });
    /** @type {Map<string, Entry>} */
    const entries = new Map();
    for await (const { key, value, modRevision } of hf.kv.list({ prefix, signal }))
      entries.set(key, { key, value, modRevision });
    yield entries;
    try {
      const changes = hf.kv.watch({ prefix, from: revision + 1, signal });
      for await (const { kind, key, value, revision: modRevision } of changes) {
        // The list, or a write of the caller, may be newer than this change.
        if ((entries.get(key)?.modRevision ?? 0) > modRevision) continue;
        if (kind === "put") entries.set(key, { key, value, modRevision });
        else entries.delete(key);
        yield entries;
      }
    } catch (error) {
      // The watch was disconnected for longer than the history lasts, so read everything again.
      if (!(error instanceof HoldfastError && error.code === "HISTORY_GONE")) throw error;
    }
  }
}
