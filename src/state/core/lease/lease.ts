/**
 * Leases, and the record of how they ended. Lease timers are not replicated; they run on the
 * leader.
 */

import type { EndReason } from "../../kernel/command/result.js";
import type { LeaseView } from "../../kernel/output.js";
import { SnapshotQueue } from "../../kernel/snapshot-queue.js";
import type { KeyMap } from "../kv/key-map.js";
import type { KvRecord } from "../kv/record.js";

export class Lease implements LeaseView {
  readonly id: string;
  readonly ttlMs: number;
  readonly owner: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly belongsTo: string;
  readonly user: number;
  /** Whether the lease is from before a restore. See `restored.ts`. */
  readonly isRestored: boolean;
  readonly isLengthened: boolean;
  readonly #sinceIndex: number;

  constructor(fields: LeaseView & { readonly sinceIndex: number; readonly isRestored?: boolean }) {
    this.#sinceIndex = fields.sinceIndex;
    this.id = fields.id;
    this.ttlMs = fields.ttlMs;
    this.owner = fields.owner;
    this.labels = fields.labels;
    this.belongsTo = fields.belongsTo;
    this.user = fields.user;
    this.isRestored = fields.isRestored === true;
    this.isLengthened = fields.isLengthened === true;
  }

  /**
   * The result of `sinceIndexOf` when the lease was created, lengthened or loaded from a snapshot.
   * The value differs between nodes.
   */
  get sinceIndex(): number {
    return this.#sinceIndex;
  }

  /** The labels shown for lock requests that have no labels of their own, or null. */
  get inheritedLabels(): Lease["labels"] | null {
    return Object.keys(this.labels).length === 0 ? null : this.labels;
  }

  with({
    belongsTo = this.belongsTo,
    isRestored = this.isRestored,
  }: Partial<Pick<Lease, "belongsTo" | "isRestored">>): Lease {
    return new Lease({
      id: this.id,
      ttlMs: this.ttlMs,
      owner: this.owner,
      labels: this.labels,
      belongsTo,
      user: this.user,
      sinceIndex: this.sinceIndex,
      isRestored,
      isLengthened: this.isLengthened,
    });
  }

  /** Returns the lease with a longer TTL, which starts at the log index `sinceIndex`. */
  lengthened(ttlMs: number, sinceIndex: number): Lease {
    return new Lease({ ...this, ttlMs, sinceIndex, isLengthened: true });
  }
}

/**
 * Returns the log index of the command that last gave the lease its full TTL. That command granted
 * or lengthened the lease, or granted the lock request that owns the lease. The leader may have
 * proposed the lease's expiry just before, and an expiry proposed before this index has no effect.
 *
 * A grant does not update its lease, because finding the lease would be most of the grant's cost.
 * The index of the grant cannot get lost, because a private lease ends with its granted request.
 */
export function sinceIndexOf(lease: Lease, kv: Pick<KeyMap<KvRecord>, "get">): number {
  const record = lease.belongsTo === "" ? undefined : kv.get(lease.belongsTo);
  if (record?.lease !== lease.id || record.request?.ownsLease !== true) return lease.sinceIndex;
  return Math.max(lease.sinceIndex, record.request.grantedAt.index);
}

export class EndedLease {
  readonly id: string;
  readonly reason: EndReason;
  readonly endedMs: number;

  constructor(id: string, reason: EndReason, endedMs: number) {
    this.id = id;
    this.reason = reason;
    this.endedMs = endedMs;
  }
}

/** Remembers leases that have ended. Only a limited number are kept, for a limited time. */
export class EndedLeases {
  readonly #queue = new SnapshotQueue<EndedLease>();
  readonly #byId = new Map<string, EndedLease>();

  get size(): number {
    return this.#queue.size;
  }

  get(id: string): EndedLease | undefined {
    return this.#byId.get(id);
  }

  push(ended: EndedLease): void {
    this.#queue.push(ended);
    this.#byId.set(ended.id, ended);
  }

  forget(beforeMs: number, keep: number): void {
    for (let e = this.#queue.first(); e !== undefined; e = this.#queue.first()) {
      if (e.endedMs > beforeMs && this.#queue.size <= keep) return;
      this.#queue.shift();
      if (this.#byId.get(e.id) === e) this.#byId.delete(e.id);
    }
  }

  walk() {
    return this.#queue.walk();
  }
}
