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
  isLive(lease: string): boolean;
}

/** Chooses the method of a call. Returns null if the unchecked requests must not be sent. */
export type LeaseRoute = (hasUnchecked: boolean) => LeaseMethod | null;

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
  readonly request: LeaseRequest;
  readonly replies: readonly LeaseOutcome[];
}

const isTime = (reply: LeaseOutcome | undefined): boolean => typeof reply === "number";

class LeaseRequest implements Timed {
  /** Empty once the request has been answered, because `Deadlines` may keep it for longer. */
  leases: readonly string[];
  /** The number of leases, also after the request has been answered. */
  readonly size: number;
  readonly account: ClientAccount | undefined;
  readonly deadlineMs: number;
  /** Null once the request has been answered. */
  waiter: LeaseWaiter | null;
  /** The earliest time at which this request is retried. The delay affects no other request. */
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
  readonly requests: readonly LeaseRequest[];
  readonly bulkLeases: number;
}

const isBulk = ({ size }: LeaseRequest): boolean => size > FEW_LEASES;

const isUnchecked = ({ waiter }: LeaseRequest): boolean => waiter?.check !== undefined;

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
  readonly #deadlines = new Deadlines<LeaseRequest>();
  #waiting: LeaseRequest[] = [];
  readonly #bulk = new BulkQueue<LeaseRequest>(request => this.#reply(request, null));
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
    const request = new LeaseRequest(leases, waiter, nowMs + keepAliveTimeoutMs);
    if (isBulk(request)) {
      if (!this.#bulk.makeRoom(request, maxPendingKeepAlives)) return false;
    } else if (this.#fewLeases + request.size > maxPendingKeepAlives) return false;
    else this.#fewLeases += request.size;
    this.#pending++;
    this.#deadlines.add(request);
    this.#count(nowMs);
    this.#enqueue(request);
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

  #enqueue(request: LeaseRequest): void {
    if (isBulk(request)) this.#bulk.push(request);
    else this.#waiting.push(request);
  }

  get #hasWaiting(): boolean {
    return this.#waiting.length > 0 || !this.#bulk.isEmpty;
  }

  /** Called at the end of an event-loop iteration. */
  flush(): void {
    if (!this.#hasWaiting) return;
    const nowMs = this.#time.nowMs();
    this.#failOverdue(nowMs);
    const isDue = nowMs >= this.#retryAtMs && nowMs >= this.#gatherUntilMs;
    if (isDue && this.#rpc.hasServingLeader) this.#sendWaiting(nowMs);
    this.#bulk.dropAbandoned();
  }

  #sendWaiting(nowMs: number): void {
    const due = this.#waiting.filter(request => request.retryAtMs <= nowMs);
    this.#waiting = this.#waiting.filter(request => request.retryAtMs > nowMs);
    for (const request of due) if (isBulk(request)) this.#bulk.push(request);
    const bulk = this.#bulk.take(Math.min(BULK_PER_TURN, BULK_WINDOW - this.#sentBulkLeases));
    const requests = due.filter(request => !isBulk(request)).concat(bulk);
    if (bulk.length > 0 && !this.#bulk.isEmpty) this.#scheduler.schedule();
    // The remaining bulk requests have waited already, and follow as soon as the window has room.
    if (requests.length > 0 && this.#bulk.isEmpty)
      this.#gatherUntilMs = nowMs + this.#limits.gatherKeepAlivesMs;
    for (let from = 0; from < requests.length; ) {
      const to = this.#batchEnd(requests, from);
      this.#send(requests.slice(from, to));
      from = to;
    }
  }

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  tick(nowMs: number): void {
    this.#failOverdue(nowMs);
    if (!this.#hasWaiting) return;
    if (!this.#rpc.hasServingLeader) this.#dropAbandoned();
    this.#scheduler.schedule();
  }

  #dropAbandoned(): void {
    for (const request of this.#waiting) if (request.account?.isGone) this.#reply(request, null);
    this.#waiting = this.#waiting.filter(request => !request.answered);
  }

  /** Fails all pending and future requests. */
  stop(): void {
    this.#stopped = true;
    this.#waiting = [];
    for (const request of this.#deadlines.takeAll()) this.#reply(request, null);
    this.#bulk.removeAnswered();
  }

  #failOverdue(nowMs: number): void {
    const late = this.#deadlines.takeDue(nowMs);
    if (late.length === 0) return;
    this.#waiting = this.#waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
    for (const request of late) this.#reply(request, null);
    this.#bulk.removeAnswered();
  }

  leadershipChanged(): void {
    this.#retryAtMs = 0;
    // The previous leader may be frozen, so no request may wait for its reply.
    const { leaderTerm } = this.#rpc;
    for (const call of this.#sent) {
      if (leaderTerm === null || call.term === leaderTerm) continue;
      this.#forget(call);
      for (const request of call.requests) if (!request.answered) this.#enqueue(request);
    }
    if (this.#hasWaiting) this.#scheduler.schedule();
  }

  #batchEnd(requests: readonly LeaseRequest[], from: number): number {
    let leases = 0;
    for (let to = from; to < requests.length; to++) {
      leases += requests[to]?.size ?? 0;
      if (to > from && leases > this.#limits.maxLeasesPerBatch) return to;
    }
    return requests.length;
  }

  #send(requests: readonly LeaseRequest[]): void {
    const method = this.#route(requests.some(isUnchecked));
    if (method === null) {
      this.#returnUnchecked(requests);
      return;
    }
    const leases: string[] = [];
    for (const request of requests) for (const lease of request.leases) leases.push(lease);
    const bulkLeases = requests.reduce(
      (sum, request) => sum + (isBulk(request) ? request.size : 0),
      0,
    );
    const call = { term: this.#rpc.leaderTerm, requests, bulkLeases };
    this.#sent.add(call);
    this.#sentBulkLeases += bulkLeases;
    const count = leases.length;
    this.#rpc.callLeader(method, leases, replies => {
      if (!this.#sent.has(call)) return;
      this.#forget(call);
      if (count > 0 && replies?.length === 0) this.#returnUnchecked(requests);
      else this.#answered(requests, count, replies);
      if (!this.#bulk.isEmpty) this.#scheduler.schedule();
    });
  }

  /** The other requests of the call are sent again without the unchecked ones. */
  #returnUnchecked(requests: readonly LeaseRequest[]): void {
    for (const request of requests) {
      if (isUnchecked(request)) this.#finish(request)?.check?.();
      else if (!request.answered) this.#enqueue(request);
    }
    this.#scheduler.schedule();
  }

  #forget(call: SentCall): void {
    this.#sent.delete(call);
    this.#sentBulkLeases -= call.bulkLeases;
  }

  #answered(requests: readonly LeaseRequest[], leases: number, replies: LeaseReplies): void {
    if (replies === null || replies.length !== leases) {
      this.#retryAtMs = this.#time.nowMs() + this.#limits.askRetryMs;
      for (const request of requests) if (!request.answered) this.#enqueue(request);
      return;
    }
    const unconfirmed: Unconfirmed[] = [];
    const displaced: LeaseRequest[] = [];
    let from = 0;
    let earlierBytes = 0;
    for (const request of requests) {
      const full = replies.slice(from, from + request.size);
      from += request.size;
      const isDisplaced = earlierBytes > OTHERS_NOTICE_BYTES && full.includes("expired");
      earlierBytes += noticeBytes(full);
      if (request.answered) continue;
      if (isDisplaced) {
        displaced.push(request);
        continue;
      }
      const own = full.map(outcomeOf);
      request.deadlines = full.map(one => (typeof one === "object" ? one.deadlines : undefined));
      const outcomes = own.every(isTime) ? own : this.#besideUndecided(request, own);
      if (outcomes !== null) this.#reply(request, outcomes);
      else unconfirmed.push({ request, replies: own });
    }
    if (unconfirmed.length > 0) this.#verify(unconfirmed);
    if (displaced.length > 0) this.#sendDisplaced(displaced);
  }

  /**
   * Sends the requests in one call, so that no more replies are in flight than before. The first
   * request of a call is never displaced, so each call makes progress.
   */
  #sendDisplaced(displaced: readonly LeaseRequest[]): void {
    for (const request of displaced) if (request.account?.isGone) this.#reply(request, null);
    const requests = displaced.filter(request => !request.answered).sort((a, b) => a.size - b.size);
    if (!this.#rpc.hasServingLeader) for (const request of requests) this.#enqueue(request);
    else if (requests.length > 0) this.#send(requests);
  }

  /**
   * Returns the outcomes of a request in which some leases were renewed and all other leases are
   * undecided. A lease is undecided if, as far as this node knows, its expiry is still pending in
   * the log. Returns null if the request does not meet this condition.
   */
  #besideUndecided(request: LeaseRequest, replies: readonly LeaseOutcome[]): LeaseOutcomes {
    const outcomes = this.#withUndecided(request, replies);
    const hasEnd = outcomes.some(outcome => typeof outcome === "string");
    return !hasEnd && outcomes.some(isTime) ? outcomes : null;
  }

  #withUndecided(
    request: LeaseRequest,
    replies: readonly LeaseOutcome[],
  ): (LeaseOutcome | undefined)[] {
    // A half-applied state confirms no end, and the renewals must not wait for the entry.
    if (this.#gate.isClosed) return replies.map(reply => (isTime(reply) ? reply : undefined));
    return request.leases.map((lease, at) =>
      replies[at] === "expired" && this.#local.isLive(lease) ? undefined : replies[at],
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
      for (const { request, replies } of unconfirmed) {
        const outcomes = replies.some(isTime) ? this.#withUndecided(request, replies) : replies;
        const isWrong = request.leases.some(
          (lease, at) => typeof outcomes[at] === "string" && this.#local.isLive(lease),
        );
        if (confirmed && !isWrong) this.#reply(request, outcomes);
        else this.#retryLater(request);
      }
    });
  }

  #retryLater(request: LeaseRequest): void {
    request.retryAtMs = this.#time.nowMs() + this.#limits.askRetryMs;
    request.deadlines = [];
    if (request.account?.isGone) this.#reply(request, null);
    else if (!request.answered) this.#waiting.push(request);
  }

  /** Returns the request's waiter, or null if the request has been answered already. */
  #finish(request: LeaseRequest): LeaseWaiter | null {
    const { waiter } = request;
    if (waiter === null) return null;
    request.waiter = null;
    request.leases = [];
    request.deadlines = [];
    this.#pending--;
    if (!isBulk(request)) this.#fewLeases -= request.size;
    return waiter;
  }

  #reply(request: LeaseRequest, replies: LeaseOutcomes): void {
    const { deadlines } = request;
    const waiter = this.#finish(request);
    if (waiter === null) return;
    if (this.#gate.isClosed && waiter.passesGate !== true)
      this.#gate.run(() => waiter.replied(replies, deadlines));
    else waiter.replied(replies, deadlines);
  }
}
