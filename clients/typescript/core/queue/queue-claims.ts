/**
 * Claims items on a session's lease. Items that arrive after the caller has given up are returned
 * to the queue immediately.
 */

import { currentScope } from "../base/scope.js";
import { messageOf } from "../base/thrown.js";
import type { ClientContext } from "../context.js";
import { endedWithLease, retireLeaseOf } from "../lock/acquire.js";
import { listOf } from "../protocol/parse.js";
import { Call, type Fields, ORDINARY, QUEUED, RELEASE } from "../request/call.js";
import type { Lease } from "../session/lease.js";
import type { SessionImpl } from "../session/session.js";
import type { CallOptions } from "../types.js";
import type { WireCodec } from "./json-codec.js";
import { ClaimedItem } from "./queue-item.js";

const FOR_EVER = -1;

/** The result of one claim request. */
export interface Claimed<T> {
  readonly items: ClaimedItem<T>[];
  /** The additional items that were claimed but could not be decoded. They have no value. */
  readonly undecodable: { readonly item: ClaimedItem<T>; readonly error: Error }[];
  /** If only the queue's rate limit prevented a claim, the time until it allows one. Otherwise 0. */
  readonly limitedForMs: number;
  /** Whether this worker keeps failing while other workers succeed. */
  readonly isFailing: boolean;
}

export class QueueClaims<T> {
  readonly #context: ClientContext;
  readonly name: string;
  readonly #codec: WireCodec<T>;
  /** The session of the claims that the caller makes without a worker. */
  readonly #direct: SessionImpl;

  constructor(context: ClientContext, name: string, codec: WireCodec<T>, direct: SessionImpl) {
    this.#context = context;
    this.name = name;
    this.#codec = codec;
    this.#direct = direct;
  }

  /**
   * Claims up to `limit` items. `waitMs` may be Infinity. If the lease is lost during the wait and
   * the session can replace it, the wait continues on the new lease. Items that cannot be decoded
   * have failed their attempt and are passed to `onUndecodable`. Without that callback they are
   * logged and the claim is retried, so an empty result means that no item was claimable.
   */
  async claim(
    session: SessionImpl,
    limit: number,
    waitMs: number,
    options: CallOptions = {},
    onUndecodable?: (error: Error, item: ClaimedItem<T>) => void,
  ): Promise<Claimed<T>> {
    const { platform } = this.#context;
    const sinceMs = platform.monotonicMs();
    for (let leftMs = waitMs; ; leftMs = waitMs - (platform.monotonicMs() - sinceMs)) {
      let hasEnded = false;
      try {
        const claimed = await this.#claimOnce(session, limit, Math.max(leftMs, 0), options, () => {
          hasEnded = true;
        });
        for (const { error, item } of claimed.undecodable) {
          if (onUndecodable !== undefined) onUndecodable(error, item);
          else platform.warn?.(`${item.description} failed: ${error.message}`);
        }
        const isRetried = onUndecodable === undefined && claimed.undecodable.length > 0;
        if (claimed.items.length > 0 || !isRetried) return claimed;
      } catch (error) {
        if (!hasEnded || !session.replacesLostLease) throw error;
      }
    }
  }

  /** Calls `onLeaseEnded` if the claim fails because its lease has ended. */
  async #claimOnce(
    session: SessionImpl,
    limit: number,
    waitMs: number,
    options: CallOptions,
    onLeaseEnded: () => void,
  ): Promise<Claimed<T>> {
    const lease = await session.obtain(options);
    const isBounded = waitMs < Number.POSITIVE_INFINITY;
    const params = {
      name: this.name,
      lease: lease.id,
      limit,
      waitMs: isBounded ? Math.ceil(waitMs) : FOR_EVER,
    };
    const lost = session.signal;
    const sent = lease.readClocks();
    const scope = currentScope(this.#context.platform);
    const decode = (ok: Fields): Claimed<T> => {
      const claimed = scope(() => this.#itemsOf(ok, lease, lost));
      for (const item of claimed.items) item.granted(ok.deadline, sent);
      return claimed;
    };
    const call = new Call("queue.claim", params, decode, waitMs === 0 ? ORDINARY : QUEUED);
    call.lease = lease.id;
    call.isClaim = true;
    lease.claims.add(call);
    call.onDone = () => lease.claimEnded(call);
    call.undo = ok => this.#giveBack(ok, lease.id);
    call.onUnknown = () => {
      // A worker replaces its own session, which lets the handlers in progress finish.
      const isDirect = session === this.#direct;
      if (isDirect && (call.settled || session.replacesLostLease))
        retireLeaseOf(this.#context, call);
    };
    call.recover = error => {
      if (endedWithLease(this.#context, error, call)) onLeaseEnded();
      return false;
    };
    const { requests, platform, timeoutMs } = this.#context;
    if (waitMs > 0) call.waitEndMs = platform.monotonicMs() + waitMs;
    const withinMs = waitMs + (options.timeoutMs ?? timeoutMs);
    return (await requests.run(call, withinMs, options.signal)) as Claimed<T>;
  }

  #itemsOf(ok: Fields, lease: Lease, lost: AbortSignal): Claimed<T> {
    const items: ClaimedItem<T>[] = [];
    const undecodable: Claimed<T>["undecodable"] = [];
    for (const one of listOf(ok.items, "items")) {
      const claimedOn = { queue: this.name, lease, lost };
      let value: T;
      try {
        value = this.#codec.decode(one.value);
      } catch (cause) {
        // During a deployment, a newer worker may be able to decode the item.
        const item = new ClaimedItem(this.#context, claimedOn, one, undefined as T);
        const error = new Error(`the value cannot be decoded: ${messageOf(cause)}`, { cause });
        item.nack({ error: error.message }).catch(() => {});
        undecodable.push({ item, error });
        continue;
      }
      items.push(new ClaimedItem(this.#context, claimedOn, one, value));
    }
    const limitedForMs = Number(ok.limitedForMs ?? 0);
    return { items, undecodable, limitedForMs, isFailing: ok.isFailing === true };
  }

  #giveBack(ok: Fields, lease: string): void {
    for (const { token } of listOf(ok.items, "items")) {
      const params = { name: this.name, token, outcome: "return" };
      const call = new Call("queue.nack", params, () => undefined, RELEASE);
      call.lease = lease;
      this.#context.requests.run(call, this.#context.timeoutMs, undefined).catch(() => {});
    }
  }
}
