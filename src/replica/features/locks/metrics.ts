/**
 * Lock metrics: how long requests waited, how long grants were held, and how grants ended, grouped
 * by the first segment of the lock's name. Every node applies each entry, but only the leader
 * updates the metrics, so a sum over all nodes counts each event once. The counts are lost when the
 * process exits. The number of groups is limited.
 */
import type { EndReason, Grant, RequestEnd } from "../../../state/index.js";
import type { Histogram, LockGroupMetrics } from "../../coordinator/index.js";
import { endReason } from "../../kernel/results/views.js";

/**
 * The maximum number of groups. The number of distinct first segments is unbounded, so all segments
 * beyond this limit share one overflow group.
 */
const MAX_GROUPS = 100;
/** A longer segment also belongs to the overflow group, because each of its series repeats it. */
const MAX_GROUP_BYTES = 256;

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const TALLY_BOUNDS_MS: readonly number[] = [
  1,
  5,
  10,
  50,
  100,
  500,
  SECOND,
  5 * SECOND,
  15 * SECOND,
  MINUTE,
  5 * MINUTE,
  15 * MINUTE,
  HOUR,
  6 * HOUR,
];

class Buckets implements Histogram {
  readonly boundsMs = TALLY_BOUNDS_MS;
  readonly counts = new Float64Array(TALLY_BOUNDS_MS.length + 1);
  sumMs = 0;

  add(tookMs: number): void {
    let at = 0;
    while (at < TALLY_BOUNDS_MS.length && tookMs > (TALLY_BOUNDS_MS[at] ?? 0)) at += 1;
    this.counts[at] = (this.counts[at] ?? 0) + 1;
    this.sumMs += tookMs;
  }
}

class Group implements LockGroupMetrics {
  readonly waited = new Buckets();
  readonly held = new Buckets();
  readonly ends = new Map<ReturnType<typeof endReason>, number>();

  constructor(readonly group: string | null) {}

  /** Always false for the overflow group. */
  contains(name: string): boolean {
    const { group } = this;
    return group !== null && name.startsWith(group) && (name[group.length] ?? "/") === "/";
  }

  ended(heldMs: number, ended: EndReason): void {
    this.held.add(heldMs);
    const reason = endReason(ended);
    this.ends.set(reason, (this.ends.get(reason) ?? 0) + 1);
  }
}

export class LockMetrics {
  readonly #byGroup = new Map<string, Group>();
  readonly #others = new Group(null);
  readonly #counts: () => boolean;
  /** The group of the previous event. A match saves extracting and hashing the first segment. */
  #last = this.#others;

  /** `counts` returns true while this node should collect metrics. */
  constructor(counts: () => boolean) {
    this.#counts = counts;
  }

  /** A multi-lock counts once for each name. */
  granted({ name, waitedMs }: Pick<Grant, "name" | "waitedMs">): void {
    if (this.#counts()) this.#groupOf(name).waited.add(waitedMs);
  }

  ended({ name, heldMs, reason }: RequestEnd): void {
    if (this.#counts()) this.#groupOf(name).ended(heldMs, reason);
  }

  /** Returns the groups that have counts. The overflow group comes last, with `group` null. */
  all(): readonly LockGroupMetrics[] {
    const all = [...this.#byGroup.values()];
    const { waited, held } = this.#others;
    const isUsed = [waited, held].some(({ counts }) => counts.some(count => count > 0));
    return isUsed ? [...all, this.#others] : all;
  }

  #groupOf(name: string): Group {
    if (!this.#last.contains(name)) this.#last = this.#lookUp(name);
    return this.#last;
  }

  #lookUp(name: string): Group {
    const slash = name.indexOf("/");
    const first = slash === -1 ? name : name.slice(0, slash);
    const known = this.#byGroup.get(first);
    if (known !== undefined) return known;
    if (this.#byGroup.size >= MAX_GROUPS || first.length > MAX_GROUP_BYTES) return this.#others;
    const group = new Group(first);
    this.#byGroup.set(first, group);
    return group;
  }
}
