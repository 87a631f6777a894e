/**
 * Postpones the timeout of submitted commands while this node works through committed entries that
 * may contain them. A command that times out stays in the log, and its client sends another copy.
 * Once the backlog takes longer than the timeout, every copy would time out behind the earlier
 * copies, and the cluster would never recover.
 */
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { ReplicaLimits } from "../limits.js";

type Log = Pick<ReplicatedLog, "status">;
type Limits = Pick<ReplicaLimits, "proposalTimeoutMs">;

export class Backlog {
  readonly #log: Log;
  readonly #limits: Limits;
  #hasAdvanced = false;
  #advancedAtMs = Number.NEGATIVE_INFINITY;
  /** The commands that were overdue at `atMs` wait until this index is applied, and no longer. */
  #awaited = { index: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(log: Log, limits: Limits) {
    this.#log = log;
    this.#limits = limits;
  }

  /** Called for each entry that this node applies. */
  advanced(): void {
    this.#hasAdvanced = true;
  }

  tick(nowMs: number): void {
    if (this.#hasAdvanced) this.#advancedAtMs = nowMs;
    this.#hasAdvanced = false;
  }

  /** Whether an overdue command must still wait. Ask in the order of the deadlines. */
  mayContain(deadlineMs: number, nowMs: number): boolean {
    if (nowMs - this.#advancedAtMs >= this.#limits.proposalTimeoutMs) return false;
    const { commitIndex, appliedIndex } = this.#log.status();
    if (deadlineMs > this.#awaited.atMs) this.#awaited = { index: commitIndex, atMs: nowMs };
    return appliedIndex < this.#awaited.index;
  }
}
