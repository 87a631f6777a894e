/** Waits until a key exists, for `get --wait`. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, type Entry, HoldfastError } from "holdfast-client";
import { EXIT, exitCodeOf } from "../frame/output/exit-codes.js";
import { readEntry, readListing } from "./listing.js";

const RETRY_AFTER_MS = 200;

/** The watch starts at the read's revision, so it misses no write, however short-lived the key. */
async function firstEntry(client: Client, key: string, signal: AbortSignal): Promise<Entry | null> {
  const { entries, revision } = await readListing(client, { key });
  if (entries[0] !== undefined) return entries[0];
  for await (const change of client.kv.watch({ key, from: revision + 1, signal }))
    if (change.kind === "put") return change;
  return null;
}

const isTemporary = (error: unknown): boolean =>
  error instanceof HoldfastError &&
  (error.code === "HISTORY_GONE" || error.retryable || exitCodeOf(error) === EXIT.unreachable);

/**
 * Returns null if the key does not exist at `deadlineMs`, which is a time of `performance.now()`.
 * Waits through outages, but throws if the cluster is unavailable at the deadline.
 */
export async function awaitEntry(
  client: Client,
  key: string,
  deadlineMs: number,
): Promise<Entry | null> {
  const timedOut = new AbortController();
  const { signal } = timedOut;
  const timer = setTimeout(() => timedOut.abort(), Math.max(deadlineMs - performance.now(), 0));
  try {
    while (!signal.aborted) {
      const entry = await firstEntry(client, key, signal).catch(error => {
        if (error === signal.reason || isTemporary(error)) return null;
        throw error;
      });
      if (entry !== null) return entry;
      if (!signal.aborted) await sleep(RETRY_AFTER_MS);
    }
  } finally {
    clearTimeout(timer);
  }
  // A watch is silent during an outage too, so only a read can tell that the key is missing.
  return readEntry(client, { key });
}
