/** The load of the benchmark: writers of large values, and holders of locks beside them. */
import { setTimeout as delay } from "node:timers/promises";
import { type Client, connect } from "holdfast-client";
import { documents } from "../documents.js";

const WORKERS = 256;
const CONNECTIONS = 8;
const STORED_VALUE_BYTES = 20_000;
const MB = 1_000_000;

export class Writers {
  writtenMb = 0;
  failed = 0;
  lostLocks = 0;
  readonly #endpoints: readonly string[];
  readonly #clients: Client[];
  #mbPerSecond = Number.POSITIVE_INFINITY;
  #nextWriteMs = 0;
  #isStopped = false;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    this.#clients = Array.from({ length: CONNECTIONS }, (_, n) => this.#connect(n));
  }

  /** Stores values that are never overwritten. */
  async fill(megabytes: number): Promise<void> {
    const values = documents(STORED_VALUE_BYTES);
    let left = Math.ceil((megabytes * MB) / STORED_VALUE_BYTES);
    await this.#inWorkers(async client => {
      while (left-- > 0) await client.kv.put(`stored/${left}`, values[left % values.length] ?? "");
    });
  }

  /** Takes a lock on every writer's connection, and on an otherwise idle connection to each node. */
  async holdLocks(): Promise<void> {
    this.#clients.push(...this.#endpoints.map((_, n) => this.#connect(n)));
    for (const [n, client] of this.#clients.entries()) {
      const { signal } = await client.lock(`held/${n}`).acquire();
      signal.addEventListener("abort", () => {
        if (!this.#isStopped) this.lostLocks += 1;
      });
    }
  }

  /** Each worker overwrites its own key until `stop` is called. */
  start(valueBytes: number): void {
    const values = documents(valueBytes);
    void this.#inWorkers(async (client, worker) => {
      for (let n = worker; !this.#isStopped; n += 1) {
        await this.#pace(valueBytes / MB);
        try {
          await client.kv.put(`written/${worker}`, values[n % values.length] ?? "");
          this.writtenMb += valueBytes / MB;
        } catch {
          this.failed += 1;
        }
      }
    });
  }

  limitTo(mbPerSecond: number): void {
    this.#mbPerSecond = mbPerSecond;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients.map(client => client.close()));
  }

  /** Writes that are up to a second late are made up for. */
  async #pace(megabytes: number): Promise<void> {
    const nowMs = performance.now();
    const dueMs = Math.max(this.#nextWriteMs, nowMs - 1_000);
    this.#nextWriteMs = dueMs + (1_000 * megabytes) / this.#mbPerSecond;
    if (dueMs > nowMs) await delay(dueMs - nowMs);
  }

  #connect(n: number): Client {
    const preferredEndpoints = [this.#endpoints[n % this.#endpoints.length] ?? ""];
    return connect([...this.#endpoints], { timeoutMs: 60_000, preferredEndpoints });
  }

  async #inWorkers(work: (client: Client, worker: number) => Promise<void>): Promise<void> {
    const clientOf = (worker: number): Client => this.#clients[worker % CONNECTIONS] as Client;
    await Promise.all(Array.from({ length: WORKERS }, (_, n) => work(clientOf(n), n)));
  }
}
