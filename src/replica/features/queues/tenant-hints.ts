/**
 * Remembers what became of the claims of tenants, and which queues receive items without a tenant.
 * Every node derives these hints from the entries that it applies. They are outside the replicated
 * state, so no command can read them, and a node that installs a snapshot discards them.
 */
import { maskSecrets } from "holdfast-protocol";
import type { ClaimOutcome, TenantClaimEnd, UnlabelledPush } from "../../../state/index.js";

/** The table always covers half of this number of active tenants, the most recently served. */
export const MAX_HINTED_TENANTS = 20_000;
const MAX_HINTED_QUEUES = 2_000;
const MAX_ERROR_BYTES = 160;
const MAX_LABEL_NAMES = 5;
/** A producer that runs at night is still reported during the day. */
const UNLABELLED_MS = 24 * 3_600_000;

const OUTCOMES: readonly ClaimOutcome[] = ["succeeded", "failed", "returned", "expired", "crashed"];
const OUTCOME_BITS = 3;
const OUTCOME_MASK = 2 ** OUTCOME_BITS - 1;
/** Ten outcomes fit into a small integer, so recording an outcome allocates nothing. */
const HISTORY_MASK = 2 ** (10 * OUTCOME_BITS) - 1;

interface History {
  /** Positions in `OUTCOMES`, counted from 1. The lowest bits hold the latest outcome. */
  bits: number;
  endedMs: number;
  delayMs: number;
  error: string;
}

/** What became of a tenant's last ten claims, or of as many as the node knows. */
export interface Outcomes {
  readonly counts: Readonly<Record<ClaimOutcome, number>>;
  readonly total: number;
  readonly last: ClaimOutcome;
  /** When the last claim ended, and by how long its return delayed the whole tenant. */
  readonly endedMs: number;
  readonly delayMs: number;
  /** The error of the latest claim that `counts.failed` includes, or "". */
  readonly error: string;
}

/** A series of pushes without the tenant label. */
export interface Unlabelled {
  readonly label: string;
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
  /** Some label names of the last item. The values would need the permission `read`. */
  readonly names: readonly string[];
}

/** A map that forgets its older half when it is full, so that no write has to search or sort. */
class RecentMap<Value> {
  #newer = new Map<number, Value>();
  #older = new Map<number, Value>();

  constructor(readonly maxSize: number) {}

  get(key: number): Value | undefined {
    return this.#newer.get(key) ?? this.#older.get(key);
  }

  set(key: number, value: Value): void {
    if (this.#newer.set(key, value).size < this.maxSize / 2) return;
    this.#older = this.#newer;
    this.#newer = new Map();
  }

  delete(key: number): void {
    this.#newer.delete(key);
    this.#older.delete(key);
  }
}

/** Returns the start of the first line as a copy, because a slice would retain the whole error. */
export function shortError(error: string): string {
  // A password in a URL cannot be recognized after the text has been cut before its "@".
  const line = maskSecrets(error.split("\n", 1)[0] ?? "");
  let end = MAX_ERROR_BYTES;
  // The text consists of UTF-8 bytes, and must not end inside a character.
  while ((line.charCodeAt(end) & 0xc0) === 0x80) end--;
  return [line.slice(0, 1), line.slice(1, end), line.length > end ? "..." : ""].join("");
}

const latestIn = (bits: number) => OUTCOMES[(bits & OUTCOME_MASK) - 1] as ClaimOutcome;

/** Tenants and queues are identified by their numbers. */
export class TenantHints {
  readonly #histories = new RecentMap<History>(MAX_HINTED_TENANTS);
  readonly #unlabelled = new RecentMap<Unlabelled>(MAX_HINTED_QUEUES);

  claimEnded({ tenant, outcome, error, delayMs, isActive }: TenantClaimEnd, nowMs: number): void {
    // The many tenants that keep up must not displace the few that are behind.
    if (!isActive) {
      this.#histories.delete(tenant);
      return;
    }
    const history = this.#histories.get(tenant) ?? { bits: 0, endedMs: 0, delayMs: 0, error: "" };
    const latest = OUTCOMES.indexOf(outcome) + 1;
    history.bits = ((history.bits << OUTCOME_BITS) | latest) & HISTORY_MASK;
    history.endedMs = nowMs;
    history.delayMs = delayMs;
    if (outcome === "failed") history.error = shortError(error);
    this.#histories.set(tenant, history);
  }

  /** Returns null if this node knows no outcome. */
  outcomesOf(tenant: number): Outcomes | null {
    const history = this.#histories.get(tenant);
    if (history === undefined) return null;
    const { bits, endedMs, delayMs } = history;
    const counts = { succeeded: 0, failed: 0, returned: 0, expired: 0, crashed: 0 };
    let total = 0;
    for (let rest = bits; rest > 0; rest >>= OUTCOME_BITS, total++) counts[latestIn(rest)]++;
    const error = counts.failed > 0 ? history.error : "";
    return { counts, total, last: latestIn(bits), endedMs, delayMs, error };
  }

  pushedUnlabelled({ queue, label, labels }: UnlabelledPush, nowMs: number): void {
    const { count = 0, firstMs = nowMs } = this.unlabelledOf(queue, label, nowMs) ?? {};
    const names = Object.keys(labels ?? {}).slice(0, MAX_LABEL_NAMES);
    this.#unlabelled.set(queue, { label, count: count + 1, firstMs, lastMs: nowMs, names });
  }

  /** Returns null unless the queue has recently received an item without this label. */
  unlabelledOf(queue: number, label: string, nowMs: number): Unlabelled | null {
    const found = this.#unlabelled.get(queue);
    return found?.label === label && nowMs - found.lastMs < UNLABELLED_MS ? found : null;
  }
}
