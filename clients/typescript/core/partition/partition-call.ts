/**
 * The partition as the worker's function sees it until a call fails. The lock outlasts a failure,
 * so the tasks that the call has left behind could otherwise not tell that they must stop.
 */
import { onAbort } from "../base/callbacks.js";
import type { YieldAsked } from "../errors.js";
import type { CallOptions } from "../types.js";
import type { HeldPartition } from "./held-partition.js";
import type { Partition } from "./partition-types.js";

export class PartitionCall implements Partition {
  readonly name: string;
  readonly key: string;
  readonly token: number;
  readonly leaseId: string;
  readonly index: number;
  readonly count: number;
  readonly #held: HeldPartition;
  readonly #stop = new AbortController();
  readonly #stopListening: () => void;
  #ended: Error | null = null;

  /** `held` must not have been told to stop yet. */
  constructor(held: HeldPartition) {
    this.name = held.name;
    this.key = held.key;
    this.token = held.token;
    this.index = held.index;
    this.count = held.count;
    this.#held = held;
    this.leaseId = held.leaseId;
    const { signal } = held;
    this.#stopListening = onAbort(signal, () => this.#stop.abort(signal.reason));
  }

  /** Must be called when the function has thrown. */
  end(reason: Error): void {
    this.#ended = reason;
    this.#stopListening();
    this.#held.scope(() => this.#stop.abort(reason));
  }

  get signal(): AbortSignal {
    // Reading `remainingMs` checks the clocks, which detects a loss that no timer has reported yet.
    void this.remainingMs;
    return this.#stop.signal;
  }

  get lossSignal(): AbortSignal {
    return this.#held.lossSignal;
  }

  get yieldSignal(): AbortSignal {
    return this.#held.yieldSignal;
  }

  get remainingMs(): number {
    return this.#ended === null ? this.#held.remainingMs : 0;
  }

  get marginMs(): number {
    return this.#held.marginMs;
  }

  onYieldAsked(listener: (asked: YieldAsked) => void): () => void {
    return this.#held.onYieldAsked(listener);
  }

  assertHeld(): void {
    this.#held.assertHeld();
    if (this.#ended !== null) throw this.#ended;
  }

  async confirm(options?: CallOptions): Promise<void> {
    await this.#held.confirm(options);
    this.assertHeld();
  }

  annotate(progress: string): void {
    this.#held.annotate(progress);
  }

  release(options?: CallOptions): Promise<{ readonly heldToTheEnd: boolean }> {
    return this.#held.release(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#held[Symbol.asyncDispose]();
  }

  toJSON(): Readonly<Record<string, unknown>> {
    return this.#held.toJSON();
  }
}
