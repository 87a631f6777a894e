/**
 * Detects that the cluster has lost its data. The cluster ID cannot show this, because every
 * restore changes it, and a cluster on a log format before 13 derives the same ID again from its
 * flags. The notifiers keep a marker instead.
 */
import type { CallOptions } from "holdfast-client";
import type { Clock } from "./delivery.js";
import { CLUSTER_REPLACED, type Event } from "./events.js";
import { hashOf } from "./progress.js";
import type { Store } from "./store.js";

export class ReplacementWatch {
  readonly #store: Store;
  readonly #clock: Clock;
  #marker: string | undefined;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Call this before the store changes its prefix, under which the marker will differ. */
  async leave(calls: CallOptions): Promise<void> {
    if (this.#marker === undefined) return;
    const { value, isDenied } = await this.#store.peekMarker(calls);
    if (isDenied || value === this.#marker) this.#marker = undefined;
  }

  /** Standbys check too, because the elected notifier may never have seen the old data. */
  async check(clusterId: string, calls: CallOptions): Promise<void> {
    const nowMs = this.#clock.wallMs();
    const marker = await this.#store.marker(String(nowMs), calls);
    // A full cluster would also reject the report, and must not stop the other messages.
    if (marker === undefined) return;
    if (this.#marker !== undefined && marker !== this.#marker) {
      // All notifiers derive the same ID, so only one message is sent.
      const problem = `replaced-${hashOf(`${this.#marker} ${marker}`)}`;
      const began: Event = {
        id: `${problem}-began`,
        event: "began",
        problem,
        beganAtMs: nowMs,
        code: CLUSTER_REPLACED,
        kind: "cluster",
        name: clusterId,
        severity: "critical",
        cause:
          "The cluster no longer contains data that it had stored. It was started with an empty data directory, restored from an older backup or replaced, or the notifier's keys were deleted. Locks, queue items, job records and users may be missing.",
        advice:
          "If this was not planned, stop the clients and check the data directories. Then bring back the original data, or restore a backup.",
      };
      await this.#store.handOver({ began, endedAtMs: nowMs, wasTold: false }, calls);
    }
    this.#marker = marker;
  }
}
