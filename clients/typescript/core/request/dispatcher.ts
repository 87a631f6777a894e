/**
 * Sends calls and completes them. The dispatcher allocates request ids, holds back calls that must
 * wait, and resends all pending calls after a reconnect. This code is on the hot path, so it
 * creates no timer or closure per call.
 */
import { DeadlineTimer } from "../base/deadline-timer.js";
import type { Link } from "../connection/link.js";
import { type HoldfastError, UnavailableError } from "../errors.js";
import type { Platform } from "../platform.js";
import { AbandonedCalls } from "./abandoned-calls.js";
import { Call, HEALTH_CHECK, QUEUED } from "./call.js";
import { outcomeUnknown, tooManyWaits } from "./failures.js";
import { MAX_WAITS_IN_FLIGHT, OpenCalls } from "./open-calls.js";
import { isOrdered, Outage } from "./outage.js";
import { Outbox } from "./outbox.js";
import { StartingStreams } from "./starting-streams.js";
import { StreamSinks } from "./stream-sinks.js";

export class Dispatcher {
  readonly calls: OpenCalls;
  readonly abandoned: AbandonedCalls;
  readonly sinks = new StreamSinks();
  readonly startingStreams: StartingStreams;
  readonly outbox: Outbox;
  readonly outage: Outage;
  readonly deadlines: DeadlineTimer;
  readonly link: Link;
  readonly #platform: Platform;
  /** Returns true if it takes over the sending of a call. */
  intercept: (call: Call) => boolean = () => false;

  /** `onTimer` handles all calls that have timed out, and returns the next deadline. */
  constructor(platform: Platform, link: Link, onTimer: (nowMs: number) => number) {
    this.#platform = platform;
    this.link = link;
    this.abandoned = new AbandonedCalls(platform, call => this.#admit(call));
    this.calls = new OpenCalls(this.abandoned.heldBack);
    this.deadlines = new DeadlineTimer(platform, onTimer);
    this.startingStreams = new StartingStreams(platform, this.deadlines, call =>
      this.outage.isTestedBy(call) ? this.#transmit(call) : this.enqueue(call),
    );
    this.outbox = new Outbox(platform, link, {
      lowestId: () => this.calls.lowestId,
      onSent: (stalledAtMs, nowMs) => this.deadlines.add(stalledAtMs, nowMs),
      onUnsendable: (id, failure) => this.#unsendable(id, failure),
      onResponseNeeded: () =>
        this.admit(new Call("cluster.status", {}, () => undefined, HEALTH_CHECK)),
    });
    this.outage = new Outage(platform, link.policy, this.calls, call => this.#send(call));
  }

  /** Whether a call, a wait or a stream is open. */
  get isBusy(): boolean {
    return this.calls.size + this.sinks.size > 0;
  }

  /** Sends `call` as soon as the abandoned calls and the limit of requests in flight allow it. */
  admit(call: Call): void {
    if (this.abandoned.holdsBack(call)) this.link.connectIfIdle();
    else this.#admit(call);
  }

  #admit(call: Call): void {
    if (this.calls.admit(call)) {
      this.enqueue(call);
      return;
    }
    this.#fillReserve();
    if (call.state !== "heldBack") return;
    const isOverLimit = call.policy === QUEUED && this.calls.isAtWaitLimit;
    if (isOverLimit && call.deadlineMs === Number.POSITIVE_INFINITY) {
      this.fail(call, tooManyWaits(call, MAX_WAITS_IN_FLIGHT));
      return;
    }
    this.deadlines.add(call.waitEndMs, this.#platform.monotonicMs());
    this.link.connectIfIdle();
  }

  /**
   * Sends a call that already has an id. During an outage, the call is held back until the outage
   * ends.
   */
  enqueue(call: Call): void {
    if (this.outage.holdsBack(call)) call.onStalled?.();
    else this.#send(call);
  }

  #send(call: Call): void {
    call.state = "queued";
    if (!this.link.isOpen) {
      call.onStalled?.();
      this.link.connectIfIdle();
      return;
    }
    this.#transmit(call);
  }

  #transmit(call: Call): void {
    if (this.startingStreams.holdsBack(call)) return;
    if (!this.intercept(call)) this.outbox.add(call);
  }

  /** Fails a request that does not fit into a frame. */
  #unsendable(id: number, failure: HoldfastError): void {
    const call = this.calls.get(id);
    if (call !== undefined) this.fail(call, failure);
  }

  /** Gives `call` a new id, so that the response stored for its old id no longer applies. */
  renumber(call: Call): void {
    const before = call.id;
    this.calls.renumber(call);
    this.sinks.renumbered(before, call.id);
  }

  /** Removes `call` from all lists, and sends the held-back calls that now have room. */
  drop(call: Call): void {
    this.outbox.settled(call);
    this.startingStreams.forget(call);
    this.abandoned.forget(call);
    this.calls.remove(call);
    call.state = "done";
    const { onDone } = call;
    call.onDone = null;
    onDone?.(call);
    this.outage.dropped(call);
    while (this.#sendHeldBack(this.calls.admitNext()));
    this.reviewReserve();
  }

  /** Fills the reserve soon. A response that is being handled must first create its grant. */
  reviewReserve(): void {
    if (this.calls.reserve?.hasCandidate) this.#platform.schedule(this.#fillReserve);
  }

  readonly #fillReserve = (): void => {
    while (this.#sendHeldBack(this.calls.admitToReserve()));
  };

  /** Sends a call that was held back. Returns false if there is no call. */
  #sendHeldBack(call: Call | null): boolean {
    if (call === null) return false;
    call.shortenWait(this.#platform.monotonicMs());
    this.enqueue(call);
    return true;
  }

  /** Removes `call` and rejects its promise with `error`. */
  fail(call: Call, error: unknown): void {
    this.drop(call);
    call.settleFailed(error);
  }

  /**
   * Rejects the caller's promise with `error`. If the client still needs to learn the outcome of
   * the request, it keeps tracking the request.
   */
  giveUp(call: Call, error: unknown): void {
    if (call.settled || call.keptOutcome !== null) return;
    call.deadlineMs = call.dropAtMs;
    call.settleFailed(error);
    const awaitsOutcome =
      call.state === "inFlight" || (call.isOutcomeUnknown && !call.isUnwantedLease);
    if (call.keepsOutcome) call.keepOutcome();
    this.deadlines.add(call.deadlineMs, this.#platform.monotonicMs());
    if (call.policy.untilAnswered !== true && (call.undo === null || !awaitsOutcome)) {
      this.drop(call);
      return;
    }
    if (call.undo === null) return;
    this.abandoned.add(call);
    // The final outcome still arrives: if the lock was granted meanwhile, `undo` releases it.
    if (call.state === "inFlight") this.outbox.cancel(call.id);
  }

  connected(hasLeader: boolean): void {
    this.outbox.clear();
    const nowMs = this.#platform.monotonicMs();
    // Sending a call can start another one, which must not be sent twice.
    const calls = [...this.calls.numbered()];
    for (const call of calls) {
      // The node measures the wait of a lock request from the first attempt. For a queue claim, the
      // node restarts the wait on each attempt, so the client shortens `waitMs`.
      if (call.isClaim) call.shortenWait(nowMs);
      call.state = "queued";
      call.bytesInFlight = 0;
      if (hasLeader) this.#transmit(call);
    }
    if (!hasLeader) {
      this.outage.connectedWithoutLeader();
      for (const call of calls) if (!isOrdered(call)) this.#transmit(call);
    }
    this.sinks.connected();
    this.outbox.flush();
  }

  /** If `isMove` is true, the next connection is already open, so no call is stalled. */
  disconnected(isMove: boolean): void {
    this.outbox.clear();
    this.startingStreams.disconnected();
    this.outage.clear();
    for (const call of this.calls.all()) {
      if (call.policy.perConnection || call.isUnwantedLease) {
        this.fail(call, new UnavailableError({ code: "UNAVAILABLE", message: "disconnected" }));
        continue;
      }
      if (!isMove) call.onStalled?.();
      if (call.state === "idle" || call.state === "heldBack" || call.state === "done") continue;
      if (call.state === "inFlight") call.isOutcomeUnknown = true;
      call.state = "queued";
      if (call.isOutcomeUnknown && call.isAtMostOnce)
        this.fail(
          call,
          outcomeUnknown(call, "the connection was lost before the response arrived"),
        );
    }
    this.sinks.disconnected();
  }
}
