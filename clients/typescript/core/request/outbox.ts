/**
 * Batches the requests of one event-loop iteration into as few frames as the node's limits allow.
 *
 * The unanswered requests may total at most {@link MAX_BYTES_IN_FLIGHT}. Keep-alives bypass this
 * limit, because a lease must not expire while a large value is being sent. A request that waits at
 * the cluster counts towards the limit only until it has reached the node. If the waiting request
 * counted until its response, it could hold back the very release that it is waiting for.
 */
import { LIMITS } from "holdfast-protocol";
import type { Link } from "../connection/link.js";
import type { HoldfastError } from "../errors.js";
import type { Platform } from "../platform.js";
import { encodeFrame, sizeOf } from "../protocol/codec.js";
import { keepingMarks } from "../protocol/marks.js";
import { type Call, KEEPALIVE } from "./call.js";
import { notEncodable, tooLarge } from "./failures.js";
import { WaitsInTransfer } from "./waits-in-transfer.js";

/**
 * The limit on bytes in flight, which equals the maximum size of a value. A single request may
 * always be sent, whatever its size.
 */
const MAX_BYTES_IN_FLIGHT = 1_048_576;
/** Requests below this size are assumed not to delay other requests. */
const LARGE_BYTES = 65_536;

export interface OutboxOwner {
  /** Returns the lowest request id without a response. */
  lowestId(): number;
  /** Called after requests are sent. `stalledAtMs` is their earliest {@link Call.stalledAtMs}. */
  onSent(stalledAtMs: number, nowMs: number): void;
  /** Called if the request with this id cannot be encoded, or does not fit into a frame. */
  onUnsendable(id: number, failure: HoldfastError): void;
  /**
   * Called when requests are held back only because waiting requests may still be in transit. The
   * owner must then send a small request, whose response proves that the waiting requests have
   * arrived.
   */
  onResponseNeeded(): void;
}

export class Outbox {
  readonly #platform: Platform;
  readonly #link: Link;
  readonly #owner: OutboxOwner;
  readonly #flush = (): void => this.flush();
  #queue: Call[] = [];
  #cancels: number[] = [];
  #isScheduled = false;
  /** The total size of the unanswered requests, excluding requests that wait at the cluster. */
  #bytesInFlight = 0;
  readonly #waits = new WaitsInTransfer();
  /** The number of flushes so far. In each flush, requests with `hasPriority` are sent first. */
  #flushes = 0;

  constructor(platform: Platform, link: Link, owner: OutboxOwner) {
    this.#platform = platform;
    this.#link = link;
    this.#owner = owner;
  }

  /** Sends `call` with the next frame. */
  add(call: Call): void {
    this.#queue.push(call);
    this.#schedule();
  }

  cancel(id: number): void {
    this.#cancels.push(id);
    this.#schedule();
  }

  /** Drops the unsent requests. Called when the connection has closed. */
  clear(): void {
    this.#queue = [];
    this.#cancels = [];
    this.#bytesInFlight = 0;
    this.#waits.clear();
  }

  /**
   * Called for a response to `call`, which shows that the node has received all data that was sent
   * before the call.
   */
  answered(call: Call): void {
    if (this.#waits.bytes === 0 || call.state !== "inFlight") return;
    this.#waits.arrivedUntil(call.sentOrder);
    if (this.#queue.length > 0) this.#schedule();
  }

  /** Called when `call` was answered, or when no caller waits for its response any more. */
  settled(call: Call): void {
    const { bytesInFlight } = call;
    if (bytesInFlight === 0) return;
    call.bytesInFlight = 0;
    this.#bytesInFlight = Math.max(this.#bytesInFlight - bytesInFlight, 0);
    if (this.#queue.length > 0) this.#schedule();
  }

  get bytesInTransfer(): number {
    return this.#bytesInFlight + this.#waits.bytes;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#platform.schedule(this.#flush);
  }

  flush(): void {
    this.#isScheduled = false;
    if (!this.#link.isOpen || this.#queue.length + this.#cancels.length === 0) return;
    const nowMs = this.#platform.monotonicMs();
    const bytesBefore = this.bytesInTransfer;
    this.#flushes += 1;
    const calls = this.#takeReady();
    const cancels = this.#cancels;
    this.#cancels = [];
    let stalledAtMs = Number.POSITIVE_INFINITY;
    for (const call of calls) {
      call.state = "inFlight";
      call.sentAtMs = nowMs;
      call.sentOrder = this.#flushes - (call.policy.hasPriority === true ? 1 : 0);
      if (call.policy !== KEEPALIVE) this.#link.policy.requested(nowMs);
      stalledAtMs = Math.min(stalledAtMs, call.stalledAtMs);
      // The caller has given up. The request is resent only to learn its outcome, so cancel the
      // wait.
      if (call.settled && call.undo !== null) cancels.push(call.id);
    }
    if (this.bytesInTransfer - bytesBefore < LARGE_BYTES) {
      this.#send(calls, cancels);
    } else {
      // A node processes only complete frames, so a large value delays every request in its frame.
      // Send the priority requests first, in a separate frame.
      this.#send(
        calls.filter(call => call.policy.hasPriority === true),
        [],
      );
      this.#send(
        calls.filter(call => call.policy.hasPriority !== true),
        cancels,
      );
    }
    this.#owner.onSent(stalledAtMs, nowMs);
    this.#link.review(nowMs);
    if (this.#queue.length > 0 && this.#bytesInFlight === 0 && !this.#link.isHoldingBack)
      this.#owner.onResponseNeeded();
  }

  /**
   * Removes and returns the requests that may be sent now, in order. The other requests stay in the
   * queue.
   */
  #takeReady(): Call[] {
    const ready: Call[] = [];
    const rest: Call[] = [];
    const { isHoldingBack } = this.#link;
    for (const call of this.#queue) {
      if (call.state !== "queued") continue;
      const bytes = sizeOf(call.labelledParams ?? call.params);
      const before = this.bytesInTransfer;
      const fits = before === 0 || before + bytes <= MAX_BYTES_IN_FLIGHT;
      if (call.policy.hasPriority !== true && (isHoldingBack || rest.length > 0 || !fits)) {
        rest.push(call);
        continue;
      }
      if (call.policy.isQueued === true) {
        this.#waits.add(this.#flushes, bytes);
      } else {
        call.bytesInFlight = bytes;
        this.#bytesInFlight += bytes;
      }
      ready.push(call);
    }
    this.#queue = rest;
    return ready;
  }

  #send(calls: readonly Call[], cancels: readonly number[]): void {
    const low = this.#owner.lowestId();
    const areStored = this.#platform.sendsStoredNames === true;
    const messages: object[] = [];
    for (const { id, op, params: plain, labelledParams } of calls) {
      try {
        const params = keepingMarks(op, labelledParams ?? plain, areStored);
        // Only the first request needs to carry `low`, the lowest unanswered request id.
        messages.push(messages.length === 0 ? { id, op, params, low } : { id, op, params });
      } catch (error) {
        this.#owner.onUnsendable(id, notEncodable(op, error));
      }
    }
    for (const cancel of cancels) messages.push({ cancel });
    this.#sendAll(messages);
  }

  /** Sends `messages` in as few frames as the node's limits allow. */
  #sendAll(messages: readonly object[]): void {
    if (messages.length === 0) return;
    if (messages.length <= LIMITS.messagesPerFrame) {
      const failure = trySend(messages, this.#link);
      if (failure === null) return;
      const [first, ...more] = messages;
      if (more.length === 0) {
        this.#owner.onUnsendable((first as { readonly id?: number }).id ?? 0, failure);
        return;
      }
    }
    const middle = messages.length >> 1;
    this.#sendAll(messages.slice(0, middle));
    this.#sendAll(messages.slice(middle));
  }
}

function trySend(messages: readonly object[], link: Link): HoldfastError | null {
  let frame: Uint8Array;
  try {
    frame = encodeFrame(messages);
  } catch (error) {
    return notEncodable("request", error);
  }
  if (frame.length > LIMITS.frameBytes) return tooLarge(frame.length);
  link.send(frame);
  return null;
}
