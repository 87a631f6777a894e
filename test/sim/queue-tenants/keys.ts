/**
 * Checks pushes, cancellations and requeues against the dedupe keys that the earlier commands have
 * left. A replacing push is never dropped, and only a later command for its key deletes its item. A
 * run ends only when the model has no waiting item, so the last value of every key is delivered.
 *
 * From format 13 on, a replaced item never runs again or beside its replacement, a requeue skips an
 * item that has lost its key, and no push meets another tenant's key. An item that blocks the group
 * of the key's next item shares that key instead of losing it.
 */

import type { PushedItem } from "../../../src/state/index.js";
import type { CommandOf } from "../../../src/state/kernel/command/command.js";
import { sometimes } from "../coverage.js";
import type { Fail } from "../truth.js";
import { type Backlog, type Known, LABEL, SHARED } from "./backlog.js";

const DEFAULT_DEDUPE_MS = 600_000;

interface Key {
  item: Known;
  readonly untilFinished: boolean;
  /** Whether the last push has superseded all earlier values. */
  readonly supersedes: boolean;
  /** The claimed item that must not be retried. */
  outdated: Known | undefined;
  /** The end of the minimum time, or null once that time has passed. */
  untilMs: number | null;
  /** Whether the key remembers the tenant of its item, which is gone. */
  remembersTenant: boolean;
  /** The item that runs first, for as long as it stays in its group. */
  earlier: Known | undefined;
  /** Whether a requeue has given the key to an item from an earlier format. */
  readonly isReclaimed: boolean;
}

export class Keys {
  /** Lists a key whenever it returns to an item that held it before. */
  readonly regained: string[] = [];
  readonly #backlog: Backlog;
  readonly #fail: Fail;
  readonly #keys = new Map<string, Key>();
  /** The dead items whose keys a push has taken. */
  readonly #dispossessed = new Set<Known>();

  constructor(backlog: Backlog, fail: Fail) {
    this.#backlog = backlog;
    this.#fail = fail;
  }

  /** Call it before each command, and before each comparison with the state. */
  useFormat(format: number): void {
    const backlog = this.#backlog;
    const hadSafeRules = backlog.hasSafeRules;
    backlog.useFormat(format);
    if (backlog.hasSafeRules === hadSafeRules) return;
    for (const item of backlog.all) this.failed(item);
  }

  /** A key forgets its mode with its item if it has to store a tenant, or if it superseded values. */
  #hasMode({ item, untilFinished, supersedes, remembersTenant }: Key): boolean {
    const isGone = this.#backlog.get(item.id) === undefined;
    return untilFinished && !(isGone && (supersedes || remembersTenant));
  }

  /** Whether the dead item blocks the group of its key's item. */
  #isAhead({ hasPlace, group, key }: Known): boolean {
    const holder = this.holderOf(key);
    return hasPlace && group !== "" && holder?.group === group && holder.state !== "dead";
  }

  /** Returns undefined if the key is free, or has outlasted its item. */
  holderOf(name = ""): Known | undefined {
    return this.#backlog.get(this.#keys.get(name)?.item.id ?? 0);
  }

  /** Returns the id of the item that makes this push a duplicate, if there is such an item. */
  originalOf(pushed: PushedItem): number | undefined {
    const { dedupeKey = "", dedupeMode } = pushed;
    const key = this.#keys.get(dedupeKey);
    if (key === undefined || dedupeMode === "replace") return undefined;
    if (this.#isIgnoredBy(pushed)) return undefined;
    return key.untilMs === null && key.item.state === "dead" ? undefined : key.item.id;
  }

  /** Returns the item that this push must delete. */
  replacedBy(pushed: PushedItem): Known | undefined {
    const holder = pushed.dedupeMode === "replace" ? this.holderOf(pushed.dedupeKey) : undefined;
    const isKept =
      holder?.state === "claimed" || (holder?.state === "dead" && !this.#supersedes(pushed));
    return isKept ? undefined : holder;
  }

  /** Returns the claimed item that this push must wait for. */
  supersededBy(pushed: PushedItem): Known | undefined {
    if (!this.#supersedes(pushed)) return undefined;
    const holder = this.holderOf(pushed.dedupeKey);
    return holder?.state === "claimed" ? holder : this.#keys.get(pushed.dedupeKey ?? "")?.outdated;
  }

  #supersedes({ dedupeMode }: PushedItem): boolean {
    return dedupeMode === "replace" && this.#backlog.hasSafeRules;
  }

  #earlierOf(name = ""): Known | undefined {
    const earlier = this.#keys.get(name)?.earlier;
    return earlier?.hasPlace ? earlier : undefined;
  }

  isOutdated(item: Known): boolean {
    return this.#keys.get(item.key)?.outdated === item;
  }

  /** `duplicateOf` is undefined if the push has added an item. */
  checkPush(pushed: PushedItem, duplicateOf: number | undefined, hasTenants: boolean): void {
    const original = this.originalOf(pushed);
    if (duplicateOf === undefined && original !== undefined)
      this.#fail(`a push was accepted while item ${original} held its key`);
    if (duplicateOf !== original)
      this.#fail(`a push was wrongly dropped as a duplicate of item ${duplicateOf}`);

    const key = this.#keys.get(pushed.dedupeKey ?? "");
    if (this.#isIgnoredBy(pushed)) return;
    const holder = this.holderOf(pushed.dedupeKey);
    const replaces = holder !== undefined && pushed.dedupeMode === "replace";
    const label = pushed.labels?.[LABEL] ?? SHARED;
    const isDropped = duplicateOf !== undefined && label !== SHARED && key?.item.isMarked;
    const isChecked =
      replaces || isDropped || (holder ? this.#backlog.hasSafeRules : key?.remembersTenant);
    if (hasTenants && isChecked && key?.item.label !== label)
      this.#fail(`a push met the key of item ${key?.item.id} of another tenant`);
    if (replaces && (this.#earlierOf(pushed.dedupeKey)?.state ?? "dead") !== "dead")
      this.#fail(`a replacement has left an older value of the key ${pushed.dedupeKey}`);
    if (replaces)
      sometimes(holder.state === "claimed" ? "a running item lost its key" : "a key was replaced");
  }

  /** Returns the items that the command has deleted. */
  checkCancel(
    { dedupeKey, includeRunning }: CommandOf<"queue.cancel">,
    { outcome, id }: { readonly outcome: string; readonly id: number },
  ): Known[] {
    const key = this.#keys.get(dedupeKey);
    const holder = this.holderOf(dedupeKey);
    const first = key?.outdated ?? this.#earlierOf(dedupeKey) ?? holder;
    let expected = first === undefined ? "notFound" : "cancelled";
    if (first?.state === "claimed") expected = includeRunning ? "interrupted" : "running";
    if (outcome !== expected || id !== (first?.id ?? 0))
      this.#fail(`a cancel reported ${outcome} for ${id}, not ${expected} for ${first?.id ?? 0}`);
    if (outcome === "interrupted") sometimes("a cancel interrupted an item");
    if (outcome === "running" && key?.supersedes) key.outdated = first;
    const all = [...new Set([holder, first])].filter(item => item !== undefined);
    return outcome === "running" ? all.filter(item => item !== first) : all;
  }

  /** Returns false if a requeue must leave the dead item alone. */
  requeue(item: Known): boolean {
    if (!this.#backlog.hasSafeRules || item.key === "") return true;
    if (this.#dispossessed.has(item)) return false;
    const key = this.#keys.get(item.key);
    const holder = this.holderOf(item.key);
    const isAbandoned = key?.isReclaimed && (holder?.state ?? "dead") === "dead";
    if (key === undefined || isAbandoned || !this.#hasMode(key)) {
      if (item.isMarked || (holder !== undefined && !isAbandoned)) return true;
      sometimes("an item from an earlier format reclaimed its key");
      this.#set(item, { untilFinished: true, untilMs: key?.untilMs ?? null, isReclaimed: true });
      this.regained.push(item.key);
      return true;
    }
    if (key.item === item) return true;
    if (key.supersedes || !this.#isAhead(item)) return false;
    sometimes("a blocking item was requeued ahead of its key's next item");
    key.earlier = item;
    return true;
  }

  /** Call it when an attempt has failed. */
  failed(item: Known): void {
    const key = this.#keys.get(item.key);
    if (item.state !== "dead" || key === undefined || !this.#backlog.hasSafeRules) return;
    if (key.isReclaimed) return;
    if (key.earlier === item) {
      if (!item.hasPlace) this.#dispossessed.add(item);
    } else if (!item.isMarked && this.#hasMode(key) && key.item.id > item.id) {
      if (key.supersedes || !this.#isAhead(item)) this.#dispossessed.add(item);
      else key.earlier = item;
    }
  }

  /** A push without a mode ignores a reclaimed key. */
  #isIgnoredBy({ dedupeKey = "", dedupeMode }: PushedItem): boolean {
    const key = this.#keys.get(dedupeKey);
    return key?.isReclaimed === true && key.untilMs === null && dedupeMode === undefined;
  }

  take(item: Known, pushed: PushedItem): void {
    if (item.key === "") return;
    const holder = this.#isIgnoredBy(pushed) ? undefined : this.holderOf(item.key);
    const supersedes = this.#supersedes(pushed);
    const replacedBlocker = supersedes ? this.#earlierOf(item.key) : undefined;
    if (replacedBlocker !== undefined) this.#dispossessed.add(replacedBlocker);
    const dead = holder?.state === "dead" && this.#backlog.hasSafeRules ? holder : undefined;
    const runsFirst = dead?.hasPlace && item.group !== "" && dead.group === item.group;
    const earlier = runsFirst && !supersedes ? dead : undefined;
    if (dead !== undefined && earlier === undefined) this.#dispossessed.add(dead);

    const untilFinished = pushed.dedupeMode !== undefined;
    const minimumMs = pushed.dedupeMs ?? (untilFinished ? 0 : DEFAULT_DEDUPE_MS);
    const untilMs = minimumMs === 0 ? null : this.#backlog.nowMs + minimumMs;
    this.#set(item, { untilFinished, untilMs, supersedes, outdated: item.follows, earlier });
  }

  #set(item: Known, key: Pick<Key, "untilFinished" | "untilMs"> & Partial<Key>): void {
    const flags = { supersedes: false, remembersTenant: false, isReclaimed: false };
    this.#keys.set(item.key, { item, ...flags, outdated: undefined, earlier: undefined, ...key });
  }

  /** Frees the item's key if the event ends the key's lifetime. */
  note(item: Known, event: "claimed" | "finished" | "deleted", hasTenants = false): void {
    const key = this.#keys.get(item.key);
    if (key?.outdated === item) key.outdated = undefined;
    if (key?.item !== item) return;
    if (key.outdated !== undefined) {
      key.item = key.outdated;
      this.regained.push(item.key);
      return;
    }

    const earlier = this.#earlierOf(item.key);
    if (event === "deleted" && earlier !== undefined) {
      sometimes("a key returned to its earlier item");
      this.#set(earlier, { untilFinished: true, untilMs: null, isReclaimed: key.isReclaimed });
      this.regained.push(item.key);
      return;
    }

    const isServed = event === "finished" || !key.untilFinished;
    if (event === "deleted" || (isServed && key.untilMs === null)) this.#keys.delete(item.key);
    if (event === "finished") key.remembersTenant = hasTenants && this.#backlog.hasSafeRules;
  }

  advance(nowMs: number): void {
    for (const [name, key] of this.#keys) {
      if (key.untilMs === null || key.untilMs > nowMs) continue;
      key.untilMs = null;
      if (this.holderOf(name) === undefined) this.note(key.item, "finished");
      else if (key.item.attempts > 0 && !key.untilFinished) this.note(key.item, "claimed");
    }
  }

  dropAll(): void {
    for (const [name, { supersedes }] of this.#keys)
      if (!supersedes || this.holderOf(name) === undefined) this.#keys.delete(name);
  }
}
