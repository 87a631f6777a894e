/**
 * The requests of a client, as its other parts see them. {@link Dispatcher} sends them, {@link
 * Responses} handles what the node responds, and timeouts.ts ends those that take too long. Knows
 * no locks; streams are in streams.ts and only pass through.
 */
import type { Link } from "../connection/link.js";
import type { HoldfastError } from "../errors.js";
import type { Platform } from "../platform.js";
import { packable } from "../protocol/codec.js";
import type { Call, Fields } from "./call.js";
import { Dispatcher } from "./dispatcher.js";
import {
  historyGone,
  notEncodable,
  outcomeUnknown,
  outOfTime,
  unreachableFor,
} from "./failures.js";
import { type RequestsWatcher, Responses } from "./responses.js";
import type { StreamSink } from "./stream-sinks.js";
import { checkTimeouts } from "./timeouts.js";

export class Requests {
  readonly #platform: Platform;
  readonly #link: Link;
  readonly #dispatcher: Dispatcher;
  readonly #responses: Responses;
  #closed: HoldfastError | null = null;

  constructor(platform: Platform, link: Link, watcher: RequestsWatcher) {
    this.#platform = platform;
    this.#link = link;
    this.#dispatcher = new Dispatcher(platform, link, nowMs =>
      checkTimeouts(this.#dispatcher, nowMs),
    );
    this.#responses = new Responses(platform, this.#dispatcher, watcher);
  }

  /** Receives `lost`, `leaseEnded`, `itemLost` and `yield`. */
  set onLost(listener: (event: Fields) => void) {
    this.#responses.onLost = listener;
  }

  get isBusy(): boolean {
    return this.#dispatcher.calls.size + this.#dispatcher.sinks.size > 0;
  }

  get isConnected(): boolean {
    return this.#link.isOpen;
  }

  /** Why there is no connection, for people; "" if nothing went wrong yet. */
  get linkFailure(): string {
    return this.#link.lastFailure;
  }

  /**
   * Starts `call`, whose policy fields are set. Its promise resolves with the decoded response.
   * `timeoutMs` counts from now; Infinity means no limit. A release is sent even if `signal` has
   * fired.
   */
  run(call: Call, timeoutMs: number, signal: AbortSignal | undefined): Promise<unknown> {
    if (this.#closed !== null) return this.refuse(call, this.#closed);
    const hasGone = signal?.aborted === true;
    if (hasGone && call.policy.untilAnswered !== true) return this.refuse(call, signal.reason);
    // Now, not when the frame is sent: the parameters count as they are at the call, and if they
    // cannot be encoded only this call fails.
    try {
      call.params = packable(call.params) as Fields;
    } catch (error) {
      return this.refuse(call, notEncodable(call.op, error));
    }
    const promise = call.promise();
    if (hasGone) {
      call.settleFailed(signal.reason);
      if (call.keepsOutcome) call.keepOutcome();
    } else if (signal !== undefined) {
      call.attachSignal(signal, () => this.giveUp(call, signal.reason));
    }
    call.limitMs = timeoutMs;
    if (!hasGone && timeoutMs < Number.POSITIVE_INFINITY) {
      const nowMs = this.#platform.monotonicMs();
      call.deadlineMs = nowMs + timeoutMs;
      this.#dispatcher.deadlines.add(call.deadlineMs, nowMs);
    }
    this.#dispatcher.admit(call);
    return promise;
  }

  /** Allocates an id for a request that is sent on another connection. */
  nextId(): number {
    return this.#dispatcher.calls.nextId();
  }

  /** Ends `call` before it starts: its promise rejects with `error`. */
  refuse(call: Call, error: unknown): Promise<unknown> {
    const promise = call.promise();
    this.fail(call, error);
    return promise;
  }

  /** Repeats a failed call, under a new number and with other parameters, for the same caller. */
  again(call: Call, params: Readonly<Record<string, unknown>>): void {
    if (call.settled) return;
    if (this.#closed !== null) {
      this.fail(call, this.#closed);
      return;
    }
    call.params = params;
    call.id = 0;
    call.isOutcomeUnknown = false;
    call.attempts = 0;
    call.state = "idle";
    // Time has passed meanwhile.
    const nowMs = this.#platform.monotonicMs();
    if (nowMs >= call.deadlineMs) {
      this.giveUp(call, outOfTime(call, this.#link.lastFailure));
      return;
    }
    this.#dispatcher.deadlines.add(call.deadlineMs, nowMs);
    call.shortenWait(nowMs);
    this.#dispatcher.admit(call);
  }

  /** Ends `call`, and rejects its promise with `error`. */
  fail(call: Call, error: unknown): void {
    this.#dispatcher.fail(call, error);
  }

  /** Rejects the promise with `error`. A request that may have been sent is followed to its end. */
  giveUp(call: Call, error: unknown): void {
    this.#dispatcher.giveUp(call, error);
  }

  /** Whether `error` is the end of a token that may be replaced: a repeated call may succeed. */
  mayGetToken(error: HoldfastError): boolean {
    return this.#responses.mayGetToken(error);
  }

  /** The first request of a stream. Its events go to `sink` until `endStream`. */
  startStream(call: Call, sink: StreamSink): Promise<unknown> {
    const promise = this.run(call, Number.POSITIVE_INFINITY, undefined);
    if (call.id > 0) this.#dispatcher.sinks.started(call.id, sink);
    return promise;
  }

  /** No more events under this number; `mustNotify`: also at the node. */
  endStream(id: number, mustNotify: boolean): void {
    this.#dispatcher.sinks.ended(id);
    const call = this.#dispatcher.calls.get(id);
    if (call !== undefined) {
      call.settled = true;
      this.#dispatcher.drop(call);
    }
    if (mustNotify && this.#link.isOpen) this.#dispatcher.outbox.cancel(id);
  }

  /** `sink` needs a connection, and is notified of it. */
  addSink(sink: StreamSink): void {
    if (this.#closed !== null) {
      sink.onClosed(this.#closed);
      return;
    }
    this.#dispatcher.sinks.add(sink);
    this.#link.want();
  }

  removeSink(sink: StreamSink): void {
    this.#dispatcher.sinks.remove(sink);
  }

  /** `lease` has ended, so requests that would only release something on it are unnecessary. */
  forgetLease(lease: string): void {
    for (const call of this.#dispatcher.calls.all()) {
      if (call.lease !== lease || call.bringsItems) continue;
      if (call.settled) this.#dispatcher.drop(call);
      else if (call.late !== null) this.fail(call, outcomeUnknown(call, "its lease has ended"));
    }
  }

  /** Ends the requests that wait on `lease`. Their callers get `error` from what it returns. */
  endWaits(lease: string, error: HoldfastError): () => void {
    const callers: ((error: unknown) => void)[] = [];
    for (const call of this.#dispatcher.calls.all()) {
      if (call.lease !== lease || !(call.bringsItems || call.policy.isQueued)) continue;
      if (!call.settled) callers.push(call.detachCaller());
      if (call.bringsItems) this.giveUp(call, error);
      else this.fail(call, error);
    }
    return () => {
      for (const reject of callers) reject(error);
    };
  }

  /**
   * Acknowledgements on `lease` that are held back, since too many requests are in flight: resolves
   * when all are answered. Null: there are none.
   */
  heldBackSettled(lease: string): Promise<void> | null {
    const calls = this.#dispatcher.calls
      .heldBack()
      .filter(call => call.lease === lease && call.policy.untilAnswered === true);
    if (calls.length === 0) return null;
    return new Promise(resolve => {
      let left = calls.length;
      for (const call of calls)
        call.onDone = () => {
          left -= 1;
          if (left === 0) resolve();
        };
    });
  }

  /** The connected node says that it can serve. */
  nodeServes(): void {
    this.#dispatcher.outage.nodeServes();
  }

  /** Sends now what would be sent at the end of this event-loop iteration. */
  flush(): void {
    this.#dispatcher.outbox.flush();
  }

  /** The client is being closed: its streams and callbacks get nothing more. */
  closing(): void {
    this.#dispatcher.sinks.closing();
    for (const call of this.#dispatcher.calls.all()) call.onPosition = null;
  }

  /** Ends everything; `closed` is the error for later calls. */
  close(closed: HoldfastError): void {
    this.#closed = closed;
    for (const call of this.#dispatcher.calls.all()) {
      this.fail(call, call.mayHaveTakenEffect ? outcomeUnknown(call, closed.message) : closed);
    }
    this.endStreams(closed);
    this.#dispatcher.deadlines.stop();
  }

  /**
   * No endpoint can be reached. Calls with a timeout of at most `limitMs` end now; those that may
   * have taken effect continue.
   */
  unreachable(error: HoldfastError, limitMs: number): void {
    for (const call of this.#dispatcher.calls.all()) {
      if (call.mayHaveTakenEffect || call.settled) continue;
      if (call.onUnreachable !== null) call.onUnreachable(error, limitMs);
      else if (call.limitMs <= limitMs) this.giveUp(call, unreachableFor(call, error));
    }
  }

  /** Ends all streams. */
  endStreams(error: HoldfastError): void {
    this.#dispatcher.sinks.close(error);
  }

  /**
   * The endpoints now belong to another cluster, so the outcome of these requests will remain
   * unknown, and streams cannot be resumed.
   */
  markOutcomesUnknown(): void {
    const why = "the endpoints now belong to another cluster";
    for (const call of this.#dispatcher.calls.all())
      if (call.mayHaveTakenEffect) this.fail(call, outcomeUnknown(call, why));
    this.#dispatcher.sinks.otherCluster(historyGone(why));
  }

  connected(hasLeader: boolean): void {
    this.#dispatcher.connected(hasLeader);
  }

  disconnected(): void {
    this.#dispatcher.disconnected();
  }

  /** Handles the messages of one frame. Throws MessageError for an invalid one. */
  receive(messages: readonly unknown[]): void {
    this.#responses.receive(messages);
  }
}
