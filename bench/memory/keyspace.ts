/** Fills and overwrites keys over one connection, and remembers which writes were acknowledged. */
import { setTimeout as delay } from "node:timers/promises";
import type { Client } from "holdfast-client";
import { type Values, writeOf } from "./values.js";

const BYTES_IN_FLIGHT = 4_000_000;
const MAX_WORKERS = 256;
/** A generous estimate of what the state counts for a key, apart from its value. */
const KEY_BYTES = 300;
const RETRY_MS = 100;
const MB = 1_000_000;

interface Acknowledged {
  readonly write: number;
  readonly revision: number;
}

export class Keyspace {
  readonly #client: Client;
  readonly #values: Values;
  readonly #onFailure: (error: unknown) => void;
  /** The acknowledged write with the highest revision, for each key. */
  readonly #latest = new Map<number, Acknowledged>();
  /** A write that failed may still have been applied. */
  readonly #failedWrites = new Set<number>();
  #keys = 0;
  #writes = 0;
  #turn = 0;
  #overwriting: Promise<void> | null = null;
  #isStopping = false;
  #mbPerSecond = Number.POSITIVE_INFINITY;
  #nextWriteMs = 0;
  /** The totals of the overwrites that ran without a limit on their rate. */
  readonly #fullSpeed = { bytes: 0, ms: 0 };

  constructor(client: Client, values: Values, onFailure: (error: unknown) => void) {
    this.#client = client;
    this.#values = values;
    this.#onFailure = onFailure;
  }

  get fullSpeedMbPerSecond(): number {
    const { bytes, ms } = this.#fullSpeed;
    return ms === 0 ? 0 : bytes / MB / (ms / 1_000);
  }

  /** Adds keys of about `bytes` in total. Returns false if the state is full. */
  async add(bytes: number): Promise<boolean> {
    let leftBytes = bytes;
    let hasRoom = true;
    await this.#inWorkers(async () => {
      while (leftBytes > 0 && hasRoom) {
        const key = this.#keys++;
        leftBytes -= KEY_BYTES + this.#values.bytes(key);
        if ((await this.#put(key)) === "STATE_FULL") hasRoom = false;
      }
    });
    return hasRoom;
  }

  /** Overwrites all keys in turn until `stop` is called. A further call changes only the rate. */
  overwrite(mbPerSecond = Number.POSITIVE_INFINITY): void {
    this.#mbPerSecond = mbPerSecond;
    if (this.#overwriting !== null) return;
    const keys = [...this.#latest.keys()];
    let countedMs = performance.now();
    this.#overwriting = this.#inWorkers(async () => {
      while (!this.#isStopping) {
        const key = keys[this.#turn++ % keys.length] as number;
        const bytes = this.#values.bytes(key);
        await this.#pace(bytes);
        const code = await this.#put(key);
        const nowMs = performance.now();
        if (this.#mbPerSecond === Number.POSITIVE_INFINITY && !this.#isStopping) {
          this.#fullSpeed.ms += nowMs - countedMs;
          if (code === "ok") this.#fullSpeed.bytes += bytes;
        }
        countedMs = nowMs;
      }
    });
  }

  /** Begins no further write, and resolves once the writes in flight have finished. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#overwriting;
    this.#overwriting = null;
    this.#isStopping = false;
  }

  /** Returns the keys that hold neither the last acknowledged write nor a later, failed write. */
  async wrongKeys(reader: Client): Promise<string[]> {
    const wrong: string[] = [];
    const unread = this.#latest.entries();
    await this.#inWorkers(async () => {
      for (const [key, latest] of unread) {
        const { value = "", modRevision = 0 } = (await reader.kv.get(`k/${key}`)) ?? {};
        const write = writeOf(value);
        const isExpected =
          modRevision > latest.revision ? this.#failedWrites.has(write) : write === latest.write;
        if (!isExpected || value !== this.#values.text(key, write)) wrong.push(`k/${key}`);
      }
    });
    return wrong;
  }

  /** Returns "ok" or the error's code. */
  async #put(key: number): Promise<string | undefined> {
    const write = ++this.#writes;
    try {
      const { revision } = await this.#client.kv.put(`k/${key}`, this.#values.text(key, write));
      if (revision > (this.#latest.get(key)?.revision ?? 0))
        this.#latest.set(key, { write, revision });
      return "ok";
    } catch (error) {
      this.#failedWrites.add(write);
      this.#onFailure(error);
      await delay(RETRY_MS);
      return (error as { readonly code?: string }).code;
    }
  }

  async #pace(bytes: number): Promise<void> {
    const nowMs = performance.now();
    const dueMs = Math.max(this.#nextWriteMs, nowMs - 100);
    this.#nextWriteMs = dueMs + (1_000 * bytes) / MB / this.#mbPerSecond;
    if (dueMs > nowMs) await delay(dueMs - nowMs);
  }

  async #inWorkers(work: () => Promise<void>): Promise<void> {
    const workers = Math.min(MAX_WORKERS, Math.ceil(BYTES_IN_FLIGHT / this.#values.meanBytes));
    await Promise.all(Array.from({ length: workers }, work));
  }
}
