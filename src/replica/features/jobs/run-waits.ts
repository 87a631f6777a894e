/** The calls that wait for a run of a job. They are woken as `RunPlan` prefers. */
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import { claimableRunCount } from "../../../state/index.js";
import { type ItemWaiter, ItemWaits, type ItemWaitsCore } from "../waits/item-waits.js";
import { RunPlan } from "./run-plan.js";

/**
 * How long a node leaves a run to a worker that may be waiting on another node. That worker may
 * also have crashed, because a worker stays listed until its lease expires.
 */
const LEFT_TO_OTHERS_MS = 250;

interface RunWaitsCore extends ItemWaitsCore {
  readonly log: Pick<ReplicatedLog, "members">;
}

export class RunWaits extends ItemWaits {
  readonly #core: RunWaitsCore;
  readonly #schedule: () => void;
  readonly #plan = new RunPlan();
  /** The waiting calls by lease and job. */
  readonly #byLease = new Map<string, Map<string, ItemWaiter>>();
  /** The jobs whose runs are left to other nodes for now. */
  readonly #left = new DeadlineHeap<string>();
  readonly #nowMs = (): number => this.#core.time.nowMs();

  constructor(core: RunWaitsCore, schedule: () => void) {
    super(core, claimableRunCount, schedule);
    this.#core = core;
    this.#schedule = schedule;
  }

  /** Called while a change of the job is being applied. */
  jobChanged(job: string): void {
    this.#plan.jobChanged(this.#core.machine.state, job, this.#nowMs);
    this.#left.delete(job);
    this.changed(job);
  }

  override enter(waiter: ItemWaiter, dueMs: number): void {
    super.enter(waiter, dueMs);
    const { lease, queue } = waiter;
    if (lease === "") return;
    this.#byLease.set(lease, (this.#byLease.get(lease) ?? new Map()).set(queue, waiter));
  }

  override leave(waiter: ItemWaiter): void {
    super.leave(waiter);
    const { lease, queue } = waiter;
    const waiters = this.#byLease.get(lease);
    if (waiters?.get(queue) !== waiter) return;
    waiters.delete(queue);
    if (waiters.size === 0) this.#byLease.delete(lease);
  }

  override restored(): void {
    this.#plan.clear();
    super.restored();
  }

  override get nextDueMs(): number {
    return Math.min(super.nextDueMs, this.#left.nextDeadline());
  }

  override tick(nowMs: number): void {
    super.tick(nowMs);
    for (let job = this.#left.popDue(nowMs); job !== undefined; job = this.#left.popDue(nowMs))
      this.changed(job);
  }

  protected override choose(oldest: ItemWaiter): ItemWaiter | null {
    const job = oldest.queue;
    const planned = this.#plan.of(job);
    // A caller without a lease is not a listed worker, so it would never be chosen otherwise.
    if (planned === undefined || oldest.lease === "" || oldest.lease === planned.lease)
      return oldest;
    const waiterOf = (lease: string | null) => this.#byLease.get(lease ?? "")?.get(job);
    const waiter = waiterOf(planned.lease);
    if (waiter !== undefined) return waiter;
    const { log, machine } = this.#core;
    const untilMs = planned.sinceMs + LEFT_TO_OTHERS_MS;
    const mayBeElsewhere = log.members().length > 1 && machine.state.leases.has(planned.lease);
    if (mayBeElsewhere && this.#nowMs() < untilMs) {
      // A sleeping node must learn of its first deadline.
      if (this.#left.size === 0) this.#schedule();
      this.#left.set(job, untilMs);
      return null;
    }
    const isWaiting = (lease: string): boolean => waiterOf(lease) !== undefined;
    return waiterOf(this.#plan.reassign(machine.state, job, isWaiting)) ?? oldest;
  }
}
