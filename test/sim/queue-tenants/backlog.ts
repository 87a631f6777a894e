/** The items of the queue with tenants, and their groups. Only commands and time change them. */

import { type PushedItem, SINCE } from "../../../src/state/index.js";
import type { CommandOf } from "../../../src/state/kernel/command/command.js";

export const NAME = "shared-by-tenants";
export const LABEL = "customer";
/** The tenant of the items that were pushed without a label, or while tenants were turned off. */
export const SHARED = "";
export const LEVELS = ["high", "normal", "low"] as const;
export type Level = (typeof LEVELS)[number];

export const shown = (tenant: string): string => (tenant === SHARED ? "(shared)" : tenant);

export interface Known {
  readonly id: number;
  readonly value: string;
  /** The dedupe key of the push, even if the item no longer holds it. */
  readonly key: string;
  readonly level: Level;
  readonly tenant: string;
  /** The value of the tenant label, even if the item belongs to the shared tenant. */
  readonly label: string;
  readonly group: string;
  /** The claimed item that this item has replaced, and must wait for. */
  readonly follows: Known | undefined;
  /** Whether the item was pushed in a format that records lost keys and the tenants of keys. */
  readonly isMarked: boolean;
  state: "waiting" | "delayed" | "claimed" | "dead";
  /** False while the push is delayed, and while the item is dead without blocking its group. */
  hasPlace: boolean;
  dueMs: number;
  diedMs: number;
  delaysTenant: boolean;
  attempts: number;
  token: number;
  lease: string;
}

interface Settings {
  readonly maxAttempts: number;
  readonly retryMs: number;
  readonly retryMaxMs: number;
  readonly maxClaimed: number;
  readonly blockOnDead?: boolean;
  readonly keepDeadMs?: number;
  readonly priorityLabel?: string;
}

export type Failure = Pick<CommandOf<"queue.nack">, "outcome" | "delayMs">;

export class Backlog {
  readonly #items = new Map<number, Known>();
  /** The items that have a place in a group, in the order in which they joined. */
  #line: Known[] = [];
  /** The documented defaults apply until the queue is configured. */
  settings: Settings = { maxAttempts: 10, retryMs: 1_000, retryMaxMs: 600_000, maxClaimed: 0 };
  nowMs = 0;
  /** Whether the log has format 13, which changes the rules for keys and for dead items. */
  hasSafeRules = false;

  useFormat(format: number): void {
    if (this.hasSafeRules || format < SINCE.groupsWaitForDead) return;
    this.hasSafeRules = true;
    this.settings = { ...this.settings, blockOnDead: true };
  }

  get all(): Known[] {
    return [...this.#items.values()];
  }

  get(id: number): Known | undefined {
    return this.#items.get(id);
  }

  of(tenant: string): Known[] {
    return this.all.filter(item => item.tenant === tenant);
  }

  get claimed(): Known[] {
    return this.all.filter(({ state }) => state === "claimed");
  }

  /** The dead items that block their groups. */
  get blocking(): Known[] {
    return this.#line.filter(({ state }) => state === "dead");
  }

  /** Returns the earlier item of the same group or key that must finish first, if there is any. */
  blockerOf(item: Known): Known | undefined {
    const first =
      this.#line.find(({ group }) => group === item.group) ?? this.get(item.follows?.id ?? 0);
    return first === item ? undefined : first;
  }

  isReady(item: Known): boolean {
    return item.state === "waiting" && this.blockerOf(item) === undefined;
  }

  advance(nowMs: number): void {
    this.nowMs = nowMs;
    const due = this.all.filter(({ state, dueMs }) => state === "delayed" && dueMs <= nowMs);
    for (const item of due.sort((a, b) => a.dueMs - b.dueMs || a.id - b.id)) this.#offer(item);
  }

  push(id: number, pushed: PushedItem, hasTenants: boolean, follows?: Known): Known {
    const { value, group = "", dedupeKey: key = "", delayMs = 0, labels } = pushed;
    const priority = labels?.[this.settings.priorityLabel ?? ""]?.toLowerCase();
    const label = labels?.[LABEL] ?? SHARED;
    const item: Known = {
      id,
      value,
      key,
      level: LEVELS.find(level => level === priority) ?? "normal",
      tenant: hasTenants ? label : SHARED,
      label,
      // A group that is named after the key counts as no group.
      group: follows !== undefined && ["", key].includes(group) ? follows.group : group,
      follows,
      isMarked: this.hasSafeRules,
      state: "delayed",
      hasPlace: false,
      dueMs: this.nowMs + delayMs,
      diedMs: 0,
      delaysTenant: false,
      attempts: 0,
      token: 0,
      lease: "",
    };
    this.#items.set(id, item);
    if (delayMs === 0) this.#offer(item);
    return item;
  }

  claim(item: Known, token: number, lease: string): void {
    Object.assign(item, { state: "claimed", token, lease, attempts: item.attempts + 1 });
  }

  fail(item: Known, { outcome, delayMs }: Failure, returnDelaysTenant: boolean): void {
    const { maxAttempts, retryMs, retryMaxMs } = this.settings;
    const isReturned = outcome === "return";
    if (isReturned) item.attempts -= 1;
    if (outcome === "dead" || (!isReturned && item.attempts >= maxAttempts)) {
      item.state = "dead";
      item.diedMs = this.nowMs;
      if (!this.settings.blockOnDead) this.#leaveGroup(item);
      return;
    }
    const backoffMs = isReturned ? 0 : Math.min(retryMs * 2 ** (item.attempts - 1), retryMaxMs);
    item.state = "delayed";
    item.dueMs = this.nowMs + (delayMs ?? backoffMs);
    item.delaysTenant = isReturned && returnDelaysTenant && item.tenant !== SHARED;
    if (item.dueMs === this.nowMs) this.#offer(item);
  }

  requeue(item: Known): void {
    if (item.state === "dead") item.attempts = 0;
    if (item.state === "dead" || item.state === "delayed") this.#offer(item);
  }

  remove(item: Known): void {
    this.#items.delete(item.id);
    this.#leaveGroup(item);
  }

  #offer(item: Known): void {
    if (!item.hasPlace && item.group !== "") this.#line.push(item);
    Object.assign(item, { state: "waiting", hasPlace: true, delaysTenant: false });
  }

  #leaveGroup(item: Known): void {
    item.hasPlace = false;
    this.#line = this.#line.filter(other => other !== item);
  }
}
