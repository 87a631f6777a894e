/**
 * Distributes the output of `apply`. Results go to this process's proposals, and changes go to
 * watch streams. New and ended grants go to lease timers, connections and waits. This code runs in
 * the middle of applying an entry, so it must not call anything outside this module. Callbacks to
 * other modules are queued in the outbox, which runs them at the end of the event-loop iteration.
 */
import type {
  ActiveRequest,
  AttemptEnd,
  Change,
  ClaimEnd,
  CommandResult,
  EndReason,
  ExecutedClaim,
  Grant,
  ItemOutcome,
  LeaseView,
  MachineOutput,
  Move,
  NoteChange,
  RequestEnd,
  TenantClaimEnd,
  UnlabelledPush,
  YieldAsk,
} from "../../../state/index.js";
import type { Caller } from "../../coordinator/index.js";
import type { JobScheduler } from "../../features/jobs/scheduler.js";
import type { LeaseClock } from "../../features/leases/lease-clock.js";
import type { PostponedGrants } from "../../features/locks/postponed-grants.js";
import type { PartitionPlanner } from "../../features/partitions/planner.js";
import { shareTopic } from "../../features/partitions/share-stream.js";
import type { ReplicaCore } from "../../kernel/core.js";
import type { SliceTimer } from "../../kernel/gate/slice-timer.js";
import { denialOfCaller } from "../../kernel/permissions/authorize.js";

export class Applier implements MachineOutput {
  readonly #core: ReplicaCore;
  readonly #leaseClock: LeaseClock;
  readonly #jobs: JobScheduler;
  readonly #planner: PartitionPlanner;
  readonly #postponed: PostponedGrants;
  readonly #timer: SliceTimer;

  constructor(
    core: ReplicaCore,
    leader: {
      readonly leaseClock: LeaseClock;
      readonly jobs: JobScheduler;
      readonly planner: PartitionPlanner;
    },
    postponed: PostponedGrants,
    timer: SliceTimer,
  ) {
    this.#postponed = postponed;
    this.#jobs = leader.jobs;
    this.#planner = leader.planner;
    this.#core = core;
    this.#leaseClock = leader.leaseClock;
    this.#timer = timer;
  }

  shouldEndSlice(): boolean {
    return this.#timer.step();
  }

  /** When the entry began, or its last command was answered. */
  commandBeganMs = 0;

  readonly #isLoggedOut = (caller: Caller): boolean =>
    denialOfCaller(this.#core, caller, "users") !== null;

  answer(originBoot: number, originNumber: number, result: CommandResult, isStored?: true): void {
    const { boot, proposals, subscriptions } = this.#core;
    const isOurs = originBoot === boot;
    if (subscriptions.hasReleased) {
      subscriptions.releasedBy(isOurs ? proposals.connectionOf(originNumber) : null);
    }
    const nowMs = this.#core.time.nowMs();
    this.#core.commandMs = nowMs - this.commandBeganMs;
    this.commandBeganMs = nowMs;
    if (isOurs && isStored) proposals.failIfLoggedOut(originNumber, this.#isLoggedOut);
    if (isOurs) proposals.applied(originNumber, result);
    this.#core.justGranted = "";
  }

  wrote(change: Change): void {
    this.#core.watches.wrote(change);
  }

  leaseGranted(lease: LeaseView): void {
    this.#core.justGranted = lease.id;
    this.#leaseClock.granted(lease);
    this.#core.subscriptions.leaseGranted(lease);
  }

  leaseLengthened(lease: LeaseView): void {
    this.#leaseClock.lengthened(lease);
  }

  leaseEnded(lease: LeaseView, reason: EndReason): void {
    this.#leaseClock.ended(lease.id);
    // A job lists its workers by lease, so a worker must wait again with a new lease.
    this.#core.runWaits.leaseEnded(lease.id);
    this.#core.subscriptions.leaseEnded(lease, reason);
  }

  granted(grant: Grant): void {
    this.#core.justGranted = grant.lease;
    const lease = this.#core.machine.state.leases.get(grant.lease);
    // The TTL of a private lease restarts when the lock is granted.
    if (lease?.belongsTo === grant.key) this.#leaseClock.restarted(lease);
    this.#core.waits.requestGranted(grant);
    if (grant.parts !== undefined) this.#core.watches.granted(grant.key);
    this.#core.lockMetrics.notify("granted", grant);
  }

  quietTimeEnded(name: string): void {
    this.#core.watches.granted(`${name}/`);
  }

  postponesGrant(record: ActiveRequest): boolean {
    return this.#postponed.postpone(record);
  }

  grantEnded(end: RequestEnd): void {
    const { audit, log, waits } = this.#core;
    if (!this.#postponed.isEmpty) waits.grantEnded(end);
    // Only the leader logs the denial, so that the denial appears in exactly one audit log.
    if (end.isDenied === true && log.leadership().serving) audit.denied(end);
    this.#core.subscriptions.grantEnded(end);
    this.#core.grantEnds.ended(end.key, end.reason);
    this.#core.lockMetrics.notify("ended", end);
    this.#core.activity.notify("grantEnded", end);
  }

  waitEnded(end: RequestEnd): void {
    this.#core.waits.requestEnded(end);
    this.#core.activity.notify("waitEnded", end);
  }

  tryFailed(name: string): void {
    this.#core.activity.notify("tryFailed", name);
  }

  waitersChanged(name: string, before: number, after: number): void {
    this.#core.activity.notify("waitersChanged", name, before, after);
  }

  backlogChanged(queue: string, before: number, after: number, outcome: ItemOutcome): void {
    this.#core.activity.notify("backlogChanged", queue, before, after, outcome);
  }

  yieldAsked(ask: YieldAsk): void {
    // The event reaches only the connections that know of the grant.
    if (!this.#postponed.isEmpty) this.#core.waits.catchUp(ask.key);
    this.#core.subscriptions.yieldAsked(ask);
  }

  moved(move: Move): void {
    this.#core.waits.moved(move);
  }

  permissionsRevoked(from: readonly number[] | null): void {
    this.#core.rechecks.permissionsRevoked(from);
  }

  itemsClaimable(queue: string): void {
    this.#core.itemWaits.changed(queue);
  }

  jobChanged(job: string): void {
    this.#core.runWaits.jobChanged(job);
    this.#jobs.changed(job);
  }

  setChanged(name: string): void {
    this.#planner.changed(name);
  }

  shareChanged(name: string, lease: string): void {
    this.#core.watches.topicChanged(shareTopic(name, lease));
  }

  claimExecuted(claim: ExecutedClaim): void {
    if (claim.kind === "job.claim") this.#core.runWaits.executed(claim);
    else this.#core.itemWaits.executed(claim);
  }

  noteReplaced(change: NoteChange): void {
    this.#core.activity.notify("noteReplaced", change);
  }

  itemsClaimed(queue: string, lease: string, token: number): void {
    this.#core.workerRecords.itemsClaimed(queue, lease, token);
  }

  attemptEnded(end: AttemptEnd): void {
    this.#core.workerRecords.attemptEnded(end);
  }

  tenantClaimEnded(end: TenantClaimEnd): void {
    this.#core.tenantHints.notify("claimEnded", end, this.#core.machine.clusterTimeMs);
  }

  pushedUnlabelled(push: UnlabelledPush): void {
    this.#core.tenantHints.notify("pushedUnlabelled", push, this.#core.machine.clusterTimeMs);
  }

  claimEnded(end: ClaimEnd): void {
    this.#core.subscriptions.claimEnded(end);
  }
}
