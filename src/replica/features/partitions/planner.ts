/**
 * The leader's duty to keep partition sets assigned and even. This file decides when a set is
 * planned, and plan.ts decides what moves. The planner remembers only the unsettled sets.
 * A new leader examines every set once, and restarts the settling time of the uneven sets.
 */
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import type { Term } from "../../../base/ids.js";
import { partitionHolder } from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import type { LeaseClock } from "../leases/lease-clock.js";
import { firstWave, isEven, planEven, planUnassigned, type Share } from "./plan.js";

/** Limits the wait in units of `settleMs`, so that a crash loop cannot prevent balance. */
const MAX_SETTLING_TIMES = 6;
const RETRY_MS = 200;
/** The polling interval for keep-alives, which do not wake the planner. */
const RECHECK_MS = 1_000;
/** Thousands of simultaneous hand-overs would delay the workers' keep-alives. */
const MOVES_PER_WAVE = 512;
/** The next wave starts after this time even if the functions are slow to stop. */
const LONGEST_WAVE_MS = 3_000;
const WAVE_RECHECK_MS = 50;

/** The times are monotonic times of this node. */
interface Unsettled {
  /** The first change since the set was last even or was last rebalanced. */
  firstChangeMs: number;
  lastChangeMs: number;
  /** Whether a plan is on its way through the log. The next plan must start from its result. */
  isProposing: boolean;
  /** The latest rebalancing plan, if it was only a part of the necessary moves. */
  wave: { readonly moves: readonly Share[]; readonly endsMs: number } | null;
}

export class PartitionPlanner {
  readonly #core: () => ReplicaCore;
  readonly #leaseClock: LeaseClock;
  readonly #unsettled = new Map<string, Unsettled>();
  /** When to examine each unsettled set that has no plan in progress. */
  readonly #due = new DeadlineHeap<string>();
  #term: Term | null = null;

  constructor(core: () => ReplicaCore, leaseClock: LeaseClock) {
    this.#core = core;
    this.#leaseClock = leaseClock;
  }

  begin(term: Term): void {
    this.#term = term;
    for (const { name } of this.#core().machine.state.partitions.sets.values("", null))
      this.changed(name);
  }

  end(): void {
    this.#term = null;
    this.#unsettled.clear();
    this.#due.clear();
  }

  /** Called while an entry is applied. All changes until the next tick share one plan. */
  changed(name: string): void {
    if (this.#term === null) return;
    const nowMs = this.#core().time.nowMs();
    const unsettled = this.#unsettled.get(name) ?? {
      firstChangeMs: nowMs,
      lastChangeMs: nowMs,
      isProposing: false,
      wave: null,
    };
    unsettled.lastChangeMs = nowMs;
    this.#unsettled.set(name, unsettled);
    if (!unsettled.isProposing)
      this.#due.set(name, Math.min(nowMs, this.#due.deadlineOf(name) ?? nowMs));
  }

  get nextDueMs(): number {
    return this.#due.nextDeadline();
  }

  tick(): void {
    if (this.#due.size === 0) return;
    const { time } = this.#core();
    const nowMs = time.nowMs();
    const slice = time.budget("partitionPlans");
    while (this.#due.nextDeadline() <= nowMs && slice.take())
      this.#examine(this.#due.popDue(nowMs) as string, nowMs);
  }

  #examine(name: string, nowMs: number): void {
    const { clusterTime, machine } = this.#core();
    const { state } = machine;
    const set = state.partitions.get(name);
    const unsettled = this.#unsettled.get(name);
    if (set === undefined || unsettled === undefined) {
      this.#unsettled.delete(name);
      return;
    }
    const postponedForMs = set.postponedMs - clusterTime.stampMs();
    if (postponedForMs > 0) {
      this.#due.set(name, nowMs + postponedForMs);
      return;
    }
    const shares = state.partitions.workersOf(name);
    const settledMs = this.#settledMs(set.settleMs, shares, unsettled, nowMs);
    const holds = (lease: string, index: number): boolean =>
      partitionHolder(state, name, index)?.lease === lease;
    const isWaveMoving = isMoving(unsettled.wave, holds, nowMs);
    const rebalances = settledMs <= nowMs && !isWaveMoving;
    const eligible = new Set(this.#eligible(shares));
    const excluded = shares.filter(share => !eligible.has(share));
    const moves = rebalances
      ? planEven(set.count, [...eligible], holds, excluded)
      : planUnassigned(set.count, [...eligible], excluded);
    const wave = firstWave(moves, shares, MOVES_PER_WAVE);
    if (rebalances) unsettled.wave = wave && { moves: wave, endsMs: nowMs + LONGEST_WAVE_MS };
    if (moves.length > 0)
      this.#propose(name, wave ?? moves, unsettled, rebalances && wave === null);
    else if (isEven(shares)) this.#unsettled.delete(name);
    else if (isWaveMoving) this.#due.set(name, nowMs + WAVE_RECHECK_MS);
    else if (!rebalances) this.#due.set(name, settledMs);
    else {
      unsettled.firstChangeMs = nowMs;
      this.#due.set(name, nowMs + RECHECK_MS);
    }
  }

  /**
   * Returns the earliest time at which the set may be rebalanced. A worker that has died is noticed
   * only after half of its TTL, so every worker must first renew its lease after the last change.
   */
  #settledMs(
    settleMs: number,
    shares: readonly Share[],
    { firstChangeMs, lastChangeMs }: Unsettled,
    nowMs: number,
  ): number {
    const hasRenewed = ({ lease }: Share): boolean => {
      const last = this.#leaseClock.lastKeepAlive(lease);
      return this.#leaseClock.wasRenewed(lease) && nowMs - (last?.silentMs ?? 0) >= lastChangeMs;
    };
    const calmMs = lastChangeMs + settleMs;
    const provenMs = calmMs > nowMs || shares.every(hasRenewed) ? calmMs : nowMs + RECHECK_MS;
    return Math.min(provenMs, firstChangeMs + MAX_SETTLING_TIMES * settleMs);
  }

  /**
   * Returns the workers whose shares may change. A crash loop leaves a dead member behind at each
   * restart, and these members would pass most partitions among themselves forever. While any
   * worker is silent, a new worker must therefore renew its lease first.
   */
  #eligible(shares: readonly Share[]): readonly Share[] {
    const responsive = shares.filter(({ lease }) => {
      const last = this.#leaseClock.lastKeepAlive(lease);
      return last !== undefined && last.silentMs < last.ttlMs / 2;
    });
    if (responsive.length === shares.length || responsive.length === 0) return shares;
    const renewed = responsive.filter(({ lease }) => this.#leaseClock.wasRenewed(lease));
    return renewed.length > 0 ? renewed : responsive;
  }

  #propose(name: string, moves: readonly Share[], unsettled: Unsettled, rebalances: boolean): void {
    const core = this.#core();
    const finished = (isApplied: boolean): void => {
      if (this.#unsettled.get(name) !== unsettled) return;
      const nowMs = core.time.nowMs();
      unsettled.isProposing = false;
      if (isApplied && rebalances) unsettled.firstChangeMs = nowMs;
      this.#due.set(name, isApplied ? nowMs : nowMs + RETRY_MS);
    };
    unsettled.isProposing = true;
    const refused = core.propose(
      { kind: "partition.assign", name, moves },
      null,
      {
        caller: OF_CLUSTER,
        applied: result => finished(result.kind !== "refused"),
        failed: () => finished(false),
      },
      true,
      this.#term,
    );
    if (refused !== null) finished(false);
  }
}

/** Whether the next wave must wait, because less than half of this wave has arrived. */
function isMoving(
  wave: Unsettled["wave"],
  holds: (lease: string, index: number) => boolean,
  nowMs: number,
): boolean {
  if (wave === null || wave.endsMs <= nowMs) return false;
  const awaited = wave.moves.flatMap(({ lease, partitions }) =>
    partitions.filter(index => !holds(lease, index)),
  );
  return awaited.length > MOVES_PER_WAVE / 2;
}
