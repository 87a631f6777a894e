/** The keys through which the notifiers of one destination and filter share their work. */
import { type CallOptions, type Client, HoldfastError, type Leadership } from "holdfast-client";
import type { Event } from "./events.js";
import { newProgress, type PastOutage, type Progress } from "./progress.js";

export const NOTIFY_PREFIX = ".holdfast/notify/";
const FORMAT = 1;

/** Returns null for a value that is not JSON in this version's format. */
function parsed<T>(text: string): T | null {
  try {
    const { format, value } = JSON.parse(text) as { format?: unknown; value?: T };
    return format === FORMAT ? (value ?? null) : null;
  } catch {
    return null;
  }
}

const encoded = (value: unknown): string => JSON.stringify({ format: FORMAT, value });

export class Store {
  readonly election: string;
  readonly #client: Client;
  readonly #progressKey: string;
  readonly #markerKey: string;
  readonly #restoreKey: string;
  readonly #outagesPrefix: string;
  /** The value of the progress key, which only the elected notifier writes. */
  #stored = "";

  constructor(client: Client, group: string) {
    this.#client = client;
    this.election = `${NOTIFY_PREFIX}${group}/election`;
    this.#progressKey = `${NOTIFY_PREFIX}${group}/progress`;
    this.#markerKey = `${NOTIFY_PREFIX}${group}/marker`;
    this.#restoreKey = `${NOTIFY_PREFIX}${group}/restore`;
    this.#outagesPrefix = `${NOTIFY_PREFIX}${group}/outages/`;
  }

  /** Returns the marker, which becomes `initial` if it is missing and the cluster is not full. */
  async marker(initial: string, calls: CallOptions): Promise<string | undefined> {
    const { kv } = this.#client;
    const stored = await kv.get(this.#markerKey, calls);
    if (stored) return stored.value;
    try {
      await kv.put(this.#markerKey, initial, { ifRevision: "absent", ...calls });
      return initial;
    } catch (error) {
      if (error instanceof HoldfastError && error.code === "STATE_FULL") return undefined;
      // Another notifier may have been faster.
      const other = await kv.get(this.#markerKey, calls);
      if (other) return other.value;
      throw error;
    }
  }

  /** Starts afresh if the key is missing or unreadable, which repeats the open problems. */
  async load(calls: CallOptions): Promise<Progress> {
    this.#stored = (await this.#client.kv.get(this.#progressKey, calls))?.value ?? "";
    return { ...newProgress(), ...parsed<Progress>(this.#stored) };
  }

  /** Fails with `NOT_HELD` once another notifier can have been elected. */
  async save(progress: Progress, heldBy: Leadership, calls: CallOptions): Promise<void> {
    const value = encoded(progress);
    if (value === this.#stored) return;
    await this.#client.kv.put(this.#progressKey, value, { heldBy, ...calls });
    this.#stored = value;
  }

  /** Leaves the end of an outage to the elected notifier, so that only one message reports it. */
  async handOver(outage: PastOutage, calls: CallOptions): Promise<void> {
    const key = `${this.#outagesPrefix}${outage.began.problem}`;
    await this.#client.kv.put(key, encoded(outage), calls);
  }

  /** Like `handOver`, but only once for each restore. Returns false if that has been done. */
  async handOverRestore(outage: PastOutage, calls: CallOptions): Promise<boolean> {
    const { problem } = outage.began;
    const recorded = { key: this.#restoreKey, value: problem };
    const handedOver = { key: `${this.#outagesPrefix}${problem}`, value: encoded(outage) };
    try {
      const { succeeded } = await this.#client.call(
        "kv.txn",
        {
          compare: [{ ...recorded, target: "value", op: "=" }],
          failure: [{ put: recorded }, { put: handedOver }],
        },
        calls,
      );
      return !succeeded;
    } catch (error) {
      // A full cluster must not stop the other messages, and a repetition is better than silence.
      if (error instanceof HoldfastError && error.code === "STATE_FULL") return true;
      throw error;
    }
  }

  async takeBack({ problem }: Event, calls: CallOptions): Promise<void> {
    await this.#client.kv.delete(`${this.#outagesPrefix}${problem}`, calls);
  }

  /** Returns the outages that other notifiers have handed over, by key. */
  async handedOver(calls: CallOptions): Promise<Map<string, PastOutage | null>> {
    const outages = new Map<string, PastOutage | null>();
    for await (const { key, value } of this.#client.kv.list({
      prefix: this.#outagesPrefix,
      ...calls,
    }))
      outages.set(key, parsed<PastOutage>(value));
    return outages;
  }

  async remove(keys: Iterable<string>, heldBy: Leadership, calls: CallOptions): Promise<void> {
    for (const key of keys) await this.#client.kv.delete(key, { heldBy, ...calls });
  }
}
