/**
 * Sends the lease requests that only the leader can serve: renewals and queries for the remaining
 * time. All requests of one event-loop iteration are sent in one call. The requests are idempotent,
 * so a request is retried if it gets no reply or another leader is elected. A request fails at its
 * time limit, even if the leader or the log may still answer.
 *
 * The keep-alives of a large, quiet fleet arrive one per iteration, and each call costs a round of
 * heartbeats. A request that is marked as routine therefore waits until `gatherKeepAlivesMs` have
 * passed since the last call, or until another request causes a call. The delay is safe, because
 * the client counts from when it sent the keep-alive and the leader counts from a later time.
 *
 * A request that has been sent stays in memory even if its client is evicted. Only a limited number
 * of leases from bulk requests are therefore sent at a time. The other bulk requests wait in
 * `BulkQueue`, where they are dropped together with their client. Small requests never wait there.
 *
 * The leader limits the deadline notices of a whole call, and does not know where one request ends.
 * A request that may have lost a renewal to the notices of earlier requests in its call is
 * therefore sent again without those requests.
 */
import type { Term } from "../../../base/ids.js";
import type { ClientAccount } from "../../coordinator/index.js";
import type { FlushScheduler } from "../../host/turns/flush-scheduler.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { Gate } from "../../kernel/gate/gate.js";
import type { ReplicaLimits } from "../../kernel/limits.js";
import { Deadlines, type Timed } from "../../kernel/reads/deadlines.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { BulkQueue } from "./bulk-queue.js";
import { sizeOf } from "./deadline-notices.js";
import {
  type DeadlineNotice,
  type LeaseMethod,
  type LeaseOutcome,
  type LeaseReplies,
  type LeaseReply,
  outcomeOf,
} from "./methods.js";

/** A request with more leases than this is a bulk request. */
const FEW_LEASES = 10;
/** The number of leases of bulk requests that may be waiting for the leader's reply. */
const BULK_WINDOW = 30_000;
/** The number of those leases that are sent in one event-loop iteration. */
const BULK_PER_TURN = 5_000;
/**
 * Other requests' notices up to this size are no reason to send a request again. The size is above
 * what time limits add to a reply, so that an ordinary expiry causes no second call.
 */
const OTHERS_NOTICE_BYTES = 256 * 1024;

/** This node's own view of the leases. */
export interface LocalLeases {
  /**
   * Reports true once this node has applied all earlier commits, or false if there is no leader.
   */
  barrier(done: (confirmed: boolean) => void): void;
  /** Whether the lease exists and can be renewed. */
  lives(lease: string): boolean;
}

export interface LeaseRoute {
  /** Prepares the route to the current leader. Returns false while requests must wait for that. */
  open(): boolean;
  /** Returns null if the unchecked requests must not be sent. */
  method(hasUnchecked: boolean): LeaseMethod | null;
}

export interface LeaseRpcOptions {
  readonly rpc: PeerRpc;
  readonly limits: ReplicaLimits;
  readonly time: NodeTime;
  readonly scheduler: FlushScheduler;
  readonly local: LocalLeases;
  readonly gate: Pick<Gate, "isClosed" | "run">;
}

/**
 * One reply for each lease, in order, or null if no leader answered in time. A reply is undefined
 * if the lease was not renewed and its expiry is still undecided. Undefined replies occur only if
 * another lease in the request was renewed. If no lease was renewed, the request waits until the
 * expiry is decided.
 */
export type LeaseOutcomes = readonly (LeaseOutcome | undefined)[] | null;

export type LeaseDeadlines = readonly (readonly DeadlineNotice[] | undefined)[];

export interface LeaseWaiter {
  /** The account of the client that is waiting, if it has one. */
  readonly account?: ClientAccount | undefined;
  /** True if `replied` may be called while an entry is half applied. */
  readonly passesGate?: boolean;
  /**
   * Set if the request was admitted without a permission check. Called instead of `replied` if
   * access control turns out to be enabled.
   */
  readonly check?: (() => void) | undefined;
  /** Called once. `deadlines` has an element at the position of each lease that has deadlines. */
  replied(replies: LeaseOutcomes, deadlines?: LeaseDeadlines): void;
}

/** A reply that reports the end of a lease and has not been verified yet. */
interface Unconfirmed {
  readonly group: Group;
  readonly replies: readonly LeaseOutcome[];
}

const isTime = (reply: LeaseOutcome | undefined): boolean => typeof reply === "number";

class Group implements Timed {
  /** Empty once the group has been answered, because `Deadlines` may keep it for longer. */
  leases: readonly string[];
  /** The number of leases, also after the group has been answered. */
  readonly size: number;
  readonly account: ClientAccount | undefined;
  readonly deadlineMs: number;
  /** Null once the group has been answered. */
  waiter: LeaseWaiter | null;
  /** The earliest time at which this group is retried. The delay does not affect other groups. */
  retryAtMs = 0;
  /** The deadlines in the leader's latest reply. */
  deadlines: LeaseDeadlines = [];

  constructor(leases: readonly string[], waiter: LeaseWaiter, deadlineMs: number) {
    this.leases = leases;
    this.size = leases.length;
    this.account = waiter.account;
    this.waiter = waiter;
    this.deadlineMs = deadlineMs;
  }

  get answered(): boolean {
    return this.waiter === null;
  }
}

/** A call that the leader of `term` has not answered yet. */
interface SentCall {
  readonly term: Term | null;
  readonly groups: readonly Group[];
  readonly bulkLeases: number;
}

const isBulk = ({ size }: Group): boolean => size > FEW_LEASES;

const isUnchecked = ({ waiter }: Group): boolean => waiter?.check !== undefined;

function noticeBytes(replies: readonly LeaseReply[]): number {
  let bytes = 0;
  for (const reply of replies)
    if (typeof reply === "object") for (const notice of reply.deadlines) bytes += sizeOf(notice);
  return bytes;
}

export class LeaseRpc {
  readonly #route: LeaseRoute;
  readonly #rpc: PeerRpc;
  readonly #limits: ReplicaLimits;
  readonly #time: NodeTime;
  readonly #scheduler: FlushScheduler;
  readonly #local: LocalLeases;
  readonly #gate: LeaseRpcOptions["gate"];
  readonly #deadlines = new Deadlines<Group>();
  #waiting: Group[] = [];
  readonly #bulk = new BulkQueue<Group>(group => this.#reply(group, null));
  readonly #sent = new Set<SentCall>();
  /** The number of leases of bulk requests in `#sent`. */
  #sentBulkLeases = 0;
  /** The number of unanswered requests, and the leases of the small requests among them. */
  #pending = 0;
  #fewLeases = 0;
  #retryAtMs = 0;
  /** While only routine requests are waiting, they are not sent before this time. */
  #gatherUntilMs = 0;
  /** The number of requests in the current second and in the second before it. */
  #counts = { sinceMs: 0, current: 0, previous: 0 };
  #stopped = false;

  constructor(route: LeaseRoute, options: LeaseRpcOptions) {
    this.#route = route;
    this.#rpc = options.rpc;
    this.#limits = options.limits;
    this.#time = options.time;
    this.#scheduler = options.scheduler;
    this.#local = options.local;
    this.#gate = options.gate;
  }

  /** Returns false and does nothing if too many requests are already pending. */
  request(leases: readonly string[], waiter: LeaseWaiter, isRoutine = false): boolean {
    if (this.#stopped) {
      waiter.replied(null);
      return true;
    }
    const { maxPendingKeepAlives, keepAliveTimeoutMs } = this.#limits;
    const nowMs = this.#time.nowMs();
    const group = new Group(leases, waiter, nowMs + keepAliveTimeoutMs);
    if (isBulk(group)) {
      if (!this.#bulk.makeRoom(group, maxPendingKeepAlives)) return false;
    } else if (this.#fewLeases + group.size > maxPendingKeepAlives) return false;
    else this.#fewLeases += group.size;
    this.#pending++;
    this.#deadlines.add(group);
    this.#count(nowMs);
    this.#enqueue(group);
    if (!isRoutine) this.#gatherUntilMs = 0;
    this.#scheduler.schedule();
    return true;
  }

  /**
   * Whether this node serves a large fleet. The first keep-alive of a connection then counts as
   * routine, because thousands of clients may be reconnecting at once.
   */
  get isCrowded(): boolean {
    const { current, previous } = this.#counts;
    return Math.max(current, previous) >= this.#limits.crowdedKeepAlivesPerSecond;
  }

  #count(nowMs: number): void {
    const { sinceMs, current } = this.#counts;
    if (nowMs - sinceMs >= 1000)
      this.#counts = { sinceMs: nowMs, current: 0, previous: nowMs - sinceMs < 2000 ? current : 0 };
    this.#counts.current += 1;
  }

  #enqueue(group: Group): void {
    if (isBulk(group)) this.#bulk.push(group);
    else this.#waiting.push(group);
  }

  get #hasWaiting(): boolean {
    return this.#waiting.length > 0 || !this.#bulk.isEmpty;
  }

  #canSend(): boolean {
    return this.#rpc.hasServingLeader && this.#route.open();
  }

  /** Called at the end of an event-loop iteration. */
  flush(): void {
    if (!this.#hasWaiting) return;
    const nowMs = this.#time.nowMs();
    this.#tellDue(nowMs);
    const isDue = nowMs >= this.#retryAtMs && nowMs >= this.#gatherUntilMs;
    if (isDue && this.#canSend()) this.#sendWaiting(nowMs);
    this.#bulk.dropAbandoned();
  }

  #sendWaiting(nowMs: number): void {
    const due = this.#waiting.filter(group => group.retryAtMs <= nowMs);
    this.#waiting = this.#waiting.filter(group => group.retryAtMs > nowMs);
    for (const group of due) if (isBulk(group)) this.#bulk.push(group);
    const bulk = this.#bulk.take(Math.min(BULK_PER_TURN, BULK_WINDOW - this.#sentBulkLeases));
    const groups = due.filter(group => !isBulk(group)).concat(bulk);
    if (bulk.length > 0 && !this.#bulk.isEmpty) this.#scheduler.schedule();
    // The remaining bulk requests have waited already, and follow as soon as the window has room.
    if (groups.length > 0 && this.#bulk.isEmpty)
      this.#gatherUntilMs = nowMs + this.#limits.gatherKeepAlivesMs;
    for (let from = 0; from < groups.length; ) {
      const to = this.#batchEnd(groups, from);
      this.#send(groups.slice(from, to));
      from = to;
    }
  }

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  tick(nowMs: number): void {
    this.#tellDue(nowMs);
    if (!this.#hasWaiting) return;
    if (!this.#canSend()) this.#dropAbandoned();
    this.#scheduler.schedule();
  }

  #dropAbandoned(): void {
    for (const group of this.#waiting) if (group.account?.isGone) this.#reply(group, null);
    this.#waiting = this.#waiting.filter(group => !group.answered);
  }

  /** Fails all pending and future requests. */
  stop(): void {
    this.#stopped = true;
    this.#waiting = [];
    for (const group of this.#deadlines.takeAll()) this.#reply(group, null);
    this.#bulk.removeAnswered();
  }

  #tellDue(nowMs: number): void {
    const late = this.#deadlines.takeDue(nowMs);
    if (late.length === 0) return;
    this.#waiting = this.#waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
    for (const group of late) this.#reply(group, null);
    this.#bulk.removeAnswered();
  }

  leadershipChanged(): void {
    this.#retryAtMs = 0;
    // The previous leader may be frozen, so no request may wait for its reply.
    const { leaderTerm } = this.#rpc;
    for (const call of this.#sent) {
      if (leaderTerm === null || call.term === leaderTerm) continue;
      this.#forget(call);
      for (const group of call.groups) if (!group.answered) this.#enqueue(group);
    }
    if (this.#hasWaiting) this.#scheduler.schedule();
  }

  #batchEnd(groups: readonly Group[], from: number): number {
    let leases = 0;
    for (let to = from; to < groups.length; to++) {
      leases += groups[to]?.size ?? 0;
      if (to > from && leases > this.#limits.maxLeasesPerBatch) return to;
    }
    return groups.length;
  }

  #send(groups: readonly Group[]): void {
    const method = this.#route.method(groups.some(isUnchecked));
    if (method === null) {
      this.#returnUnchecked(groups);
      return;
    }
    const leases: string[] = [];
    for (const group of groups) for (const lease of group.leases) leases.push(lease);
    const bulkLeases = groups.reduce((sum, group) => sum + (isBulk(group) ? group.size : 0), 0);
    const call = { term: this.#rpc.leaderTerm, groups, bulkLeases };
    this.#sent.add(call);
    this.#sentBulkLeases += bulkLeases;
    const count = leases.length;
    this.#rpc.callLeader(method, leases, replies => {
      if (!this.#sent.has(call)) return;
      this.#forget(call);
      if (count > 0 && replies?.length === 0) this.#returnUnchecked(groups);
      else this.#answered(groups, count, replies);
      if (!this.#bulk.isEmpty) this.#scheduler.schedule();
    });
  }

  /** The other requests of the call are sent again without the unchecked ones. */
  #returnUnchecked(groups: readonly Group[]): void {
    for (const group of groups) {
      if (isUnchecked(group)) this.#finish(group)?.check?.();
      else if (!group.answered) this.#enqueue(group);
    }
    this.#scheduler.schedule();
  }

  #forget(call: SentCall): void {
    this.#sent.delete(call);
    this.#sentBulkLeases -= call.bulkLeases;
  }

  #answered(groups: readonly Group[], leases: number, replies: LeaseReplies): void {
    if (replies === null || replies.length !== leases) {
      this.#retryAtMs = this.#time.nowMs() + this.#limits.askRetryMs;
      for (const group of groups) if (!group.answered) this.#enqueue(group);
      return;
    }
    const unconfirmed: Unconfirmed[] = [];
    const displaced: Group[] = [];
    let from = 0;
    let earlierBytes = 0;
    for (const group of groups) {
      const full = replies.slice(from, from + group.size);
      from += group.size;
      const isDisplaced = earlierBytes > OTHERS_NOTICE_BYTES && full.includes("expired");
      earlierBytes += noticeBytes(full);
      if (group.answered) continue;
      if (isDisplaced) {
        displaced.push(group);
        continue;
      }
      const own = full.map(outcomeOf);
      group.deadlines = full.map(one => (typeof one === "object" ? one.deadlines : undefined));
      const outcomes = own.every(isTime) ? own : this.#besideUndecided(group, own);
      if (outcomes !== null) this.#reply(group, outcomes);
      else unconfirmed.push({ group, replies: own });
    }
    if (unconfirmed.length > 0) this.#verify(unconfirmed);
    if (displaced.length > 0) this.#sendDisplaced(displaced);
  }

  /**
   * Sends the groups in one call, so that no more replies are in flight than before. The first
   * group of a call is never displaced, so each call makes progress.
   */
  #sendDisplaced(displaced: readonly Group[]): void {
    for (const group of displaced) if (group.account?.isGone) this.#reply(group, null);
    const groups = displaced.filter(group => !group.answered).sort((a, b) => a.size - b.size);
    if (!this.#canSend()) for (const group of groups) this.#enqueue(group);
    else if (groups.length > 0) this.#send(groups);
  }

  /**
   * Returns the outcomes of a group in which some leases were renewed and all remaining leases are
   * undecided. A lease is undecided if, as far as this node knows, its expiry is still pending in
   * the log. Returns null if the group does not meet this condition.
   */
  #besideUndecided(group: Group, replies: readonly LeaseOutcome[]): LeaseOutcomes {
    const outcomes = this.#withUndecided(group, replies);
    const hasEnd = outcomes.some(outcome => typeof outcome === "string");
    return !hasEnd && outcomes.some(isTime) ? outcomes : null;
  }

  #withUndecided(group: Group, replies: readonly LeaseOutcome[]): (LeaseOutcome | undefined)[] {
    // A half-applied state confirms no end, and the renewals must not wait for the entry.
    if (this.#gate.isClosed) return replies.map(reply => (isTime(reply) ? reply : undefined));
    return group.leases.map((lease, at) =>
      replies[at] === "expired" && this.#local.lives(lease) ? undefined : replies[at],
    );
  }

  /**
   * Verifies the leader's reports that leases have ended. Such a report can be wrong in two ways. A
   * busy leader applies entries later than its followers do, so the leader may not know a new lease
   * that the client already has. The leader also reports expiries that are proposed but not
   * committed. This node therefore applies all committed entries, and reports a lease as ended only
   * if the lease is also missing from this node's state.
   */
  #verify(unconfirmed: readonly Unconfirmed[]): void {
    this.#local.barrier(confirmed => {
      for (const { group, replies } of unconfirmed) {
        const outcomes = replies.some(isTime) ? this.#withUndecided(group, replies) : replies;
        const isWrong = group.leases.some(
          (lease, at) => typeof outcomes[at] === "string" && this.#local.lives(lease),
        );
        if (confirmed && !isWrong) this.#reply(group, outcomes);
        else this.#askAgain(group);
      }
    });
  }

  #askAgain(group: Group): void {
    group.retryAtMs = this.#time.nowMs() + this.#limits.askRetryMs;
    group.deadlines = [];
    if (group.account?.isGone) this.#reply(group, null);
    else if (!group.answered) this.#waiting.push(group);
  }

  /** Returns the group's waiter, or null if the group has been answered already. */
  #finish(group: Group): LeaseWaiter | null {
    const { waiter } = group;
    if (waiter === null) return null;
    group.waiter = null;
    group.leases = [];
    group.deadlines = [];
    this.#pending--;
    if (!isBulk(group)) this.#fewLeases -= group.size;
    return waiter;
  }

  #reply(group: Group, replies: LeaseOutcomes): void {
    const { deadlines } = group;
    const waiter = this.#finish(group);
    if (waiter === null) return;
    if (this.#gate.isClosed && waiter.passesGate !== true)
      this.#gate.run(() => waiter.replied(replies, deadlines));
    else waiter.replied(replies, deadlines);
  }
}
