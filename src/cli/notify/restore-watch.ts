/**
 * Reports a restore once. The notifier that notices it first leaves the event to the elected
 * notifier. No notifier can be elected in the quiet time, so it then sends the event itself.
 */
import type { CallOptions, Client } from "holdfast-client";
import { formatDuration, jumpText, restoreText, type WireResultOf } from "holdfast-protocol";
import type { Clock, Delivery } from "./delivery.js";
import { CLUSTER_RESTORED, type Event } from "./events.js";
import type { Store } from "./store.js";

type Restore = NonNullable<WireResultOf<"recovery.get">["restore"]>;

/** A notifier that is set up later than this does not report the restore. */
const NEWS_MS = 86_400_000;
/** Shortly before the election, a delivery could overlap with that of the elected notifier. */
const LAST_DELIVERY_MS = 15_000;

export interface RestoreWatchOptions {
  readonly client: Client;
  readonly store: Store;
  readonly delivery: Delivery;
  readonly clock: Clock;
}

export class RestoreWatch {
  readonly #options: RestoreWatchOptions;
  #recordedAtMs: number | undefined;
  #unsent: Event | null = null;
  /** An event that this notifier has delivered, but not yet taken back from the store. */
  #sent: Event | null = null;

  constructor(options: RestoreWatchOptions) {
    this.#options = options;
  }

  /** Returns whether the cluster is in its quiet time. */
  async check(clusterId: string, calls: CallOptions): Promise<boolean> {
    const { client, store, delivery, clock } = this.#options;
    if (this.#sent !== null) await store.takeBack(this.#sent, calls);
    this.#sent = null;
    const { restore } = await client.call("recovery.get", {}, calls);
    if (restore === undefined) return false;
    const { atMs, quietForMs, sinceMs } = restore;
    if (atMs !== this.#recordedAtMs && (sinceMs < NEWS_MS || quietForMs > 0)) {
      const began = eventOf(restore, clusterId, clock.wallMs());
      const past = { began, endedAtMs: clock.wallMs(), wasTold: false };
      this.#unsent = (await store.handOverRestore(past, calls)) ? began : null;
      this.#recordedAtMs = atMs;
    }
    const event = this.#unsent;
    if (event !== null && quietForMs > LAST_DELIVERY_MS && delivery.isReady)
      delivery.start([event], new Map(), isDelivered => {
        if (!isDelivered) return;
        this.#sent = event;
        if (this.#unsent === event) this.#unsent = null;
      });
    return quietForMs > 0;
  }
}

function eventOf(restore: Restore, clusterId: string, nowMs: number): Event {
  const { atMs, quietMs, holdsSequences } = restore;
  const problem = `restored-${atMs}`;
  const quiet =
    quietMs === undefined
      ? ""
      : ` The quiet time, in which nothing is granted or reported, lasts ${formatDuration(quietMs)}.`;
  const held = holdsSequences ? " Sequences issue no numbers until an operator sets them." : "";
  const { jumpingSequences = 0 } = restore;
  const jump =
    quietMs === undefined || jumpingSequences === 0 ? "" : ` ${jumpText(jumpingSequences)}`;
  return {
    id: `${problem}-began`,
    event: "began",
    problem,
    beganAtMs: atMs,
    createdAtMs: nowMs,
    code: CLUSTER_RESTORED,
    kind: "cluster",
    name: clusterId,
    severity: "warning",
    cause: `${restoreText(restore)} Later changes are lost, and finished work may be repeated.${quiet}${held}${jump}`,
    advice: "Check the quiet time and the sequences with holdfast recovery status.",
  };
}
