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

const isDenied = (error: unknown): boolean =>
  error instanceof HoldfastError && error.code === "PERMISSION_DENIED";

/** Returns whether a group has kept its keys under `prefix`. Stored groups may lack the marker. */
export async function isUsed(client: Client, prefix: string, calls: CallOptions): Promise<boolean> {
  for (const name of ["marker", "progress"])
    if ((await client.kv.get(`${prefix}${name}`, calls)) !== null) return true;
  return false;
}

export interface Place {
  readonly prefix: string;
  /** The prefix that the group will move to. */
  readonly next?: string;
}

/** A copy of the progress that a group writes under the prefix that it will move to. */
const INHERITED = "inherited";

export class Store {
  readonly #client: Client;
  #prefix = "";
  #next: string | undefined;
  /** The value of the progress key, which only the elected notifier writes. */
  #stored = "";
  #copied = "";
  #hasInherited = false;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Empty until `use` is called. */
  get prefix(): string {
    return this.#prefix;
  }

  use({ prefix, next }: Place): void {
    if (next !== this.#next) this.#copied = "";
    this.#prefix = prefix;
    this.#next = next;
  }

  get election(): string {
    return `${this.#prefix}election`;
  }

  get #progressKey(): string {
    return `${this.#prefix}progress`;
  }

  get #markerKey(): string {
    return `${this.#prefix}marker`;
  }

  get #outagesPrefix(): string {
    return `${this.#prefix}outages/`;
  }

  async peekMarker(calls: CallOptions): Promise<{ value?: string | undefined; isDenied?: true }> {
    try {
      return { value: (await this.#client.kv.get(this.#markerKey, calls))?.value };
    } catch (error) {
      if (isDenied(error)) return { isDenied: true };
      throw error;
    }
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
    const { kv } = this.#client;
    const stored = await kv.get(this.#progressKey, calls);
    const inherited = await kv.get(`${this.#prefix}${INHERITED}`, calls);
    this.#stored = stored?.value ?? "";
    this.#copied = "";
    this.#hasInherited = inherited !== null;
    return { ...newProgress(), ...parsed<Progress>((stored ?? inherited)?.value ?? "") };
  }

  /** Fails with `NOT_HELD` once another notifier can have been elected. */
  async save(progress: Progress, heldBy: Leadership, calls: CallOptions): Promise<void> {
    const value = encoded(progress);
    const { kv } = this.#client;
    if (value !== this.#stored) await kv.put(this.#progressKey, value, { heldBy, ...calls });
    this.#stored = value;
    if (this.#next !== undefined && value !== this.#copied)
      await kv.put(`${this.#next}${INHERITED}`, value, { heldBy, ...calls });
    this.#copied = value;
    if (this.#hasInherited) await kv.delete(`${this.#prefix}${INHERITED}`, { heldBy, ...calls });
    this.#hasInherited = false;
  }

  /** Leaves the end of an outage to the elected notifier, so that only one message reports it. */
  async handOver(outage: PastOutage, calls: CallOptions): Promise<void> {
    const key = `${this.#outagesPrefix}${outage.began.problem}`;
    await this.#client.kv.put(key, encoded(outage), calls);
  }

  /** Like `handOver`, but only once for each restore. Returns false if that has been done. */
  async handOverRestore(outage: PastOutage, calls: CallOptions): Promise<boolean> {
    const { problem } = outage.began;
    const recorded = { key: `${this.#prefix}restore`, value: problem };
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
