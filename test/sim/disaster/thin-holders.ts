/**
 * Holders without a client library, like a shell script or an etcd client. They trust every
 * successful keep-alive, and never check their grants or the cluster's ID, so only the node can
 * keep them safe.
 */
import { sometimes } from "../coverage.js";
import { lockerOf } from "../etcd-lockers.js";
import { chooseLock } from "./lock-programs.js";
import type { Program } from "./program.js";
import { ANSWER_MS, type Reply, SingleCalls } from "./single-calls.js";

const WAIT_MS = 5_000;
const POLL_MS = 500;
const HOLD_MS = 1_000;

interface Lease {
  readonly id: string;
  /** The number of the era in which the program received the lease. */
  readonly era: number;
  validUntilMs: number;
  hasEnded: boolean;
}

/** Keeps one lease for as long as it can, and acquires its lock with that lease as over HTTP. */
export function httpHolder(me: Program): Promise<void> {
  const holder = new ThinHolder(me);
  return holder.withLeases(lease => holder.lockOverHttp(lease));
}

/** Like `httpHolder`, with etcd's Lock service. */
export function etcdHolder(me: Program): Promise<void> {
  const holder = new ThinHolder(me);
  return holder.withLeases(lease => holder.lockOverEtcd(lease));
}

/** Like `etcdHolder`, with the requests of Go's mutex, which waits for no grant. */
export function mutexHolder(me: Program): Promise<void> {
  const holder = new ThinHolder(me);
  return holder.withLeases(lease => holder.lockByMutex(lease));
}

/** Polls for a lock with a private lease, and retries with the same idempotency key. */
export function pollingHolder(me: Program): Promise<void> {
  const holder = new ThinHolder(me);
  let requests = 0;
  return me.repeat(() => holder.lockByPolling(`${me.name}-${++requests}`));
}

class ThinHolder {
  readonly #me: Program;
  readonly #calls: SingleCalls;
  /** Changes only after a grant, because an unanswered request must be retried for its lock. */
  #lock: string;

  constructor(me: Program) {
    this.#me = me;
    this.#calls = new SingleCalls(me);
    this.#lock = chooseLock(me);
  }

  async withLeases(takeTurn: (lease: Lease) => Promise<void>): Promise<void> {
    const me = this.#me;
    while (!me.site.isOver) {
      const reply = await this.#calls.call({ op: "lease.grant", params: { ttlMs: me.ttlMs } });
      if (reply?.code !== null) continue;
      const lease = this.#keep(reply);
      while (!lease.hasEnded && !me.site.isOver) {
        await takeTurn(lease);
        await me.sleep(me.random.below(HOLD_MS));
      }
      lease.hasEnded = true;
    }
  }

  async lockOverHttp(lease: Lease): Promise<void> {
    const params = { name: this.#lock, lease: lease.id, actor: this.#me.name, waitMs: WAIT_MS };
    const reply = await this.#calls.call({ op: "lock.acquire", params }, WAIT_MS + ANSWER_MS);
    if (reply?.code === null) await this.#hold(lease, Number(reply.fields.token));
    // An earlier request may have lost its response, and would otherwise keep the lock.
    if (reply?.code === null || reply?.code === "ALREADY_IN_LINE")
      await this.#calls.release(String(reply.fields.key), () => !lease.hasEnded);
  }

  /** A retry with the same lease continues the earlier request. */
  async lockOverEtcd(lease: Lease): Promise<void> {
    const request = { name: btoa(this.#lock), lease: String(BigInt(`0x${lease.id}`)) };
    let key: string | undefined;
    while (key === undefined && !lease.hasEnded)
      key = (await this.#calls.etcd({ method: "Lock", request }, WAIT_MS))?.key;
    if (key === undefined) return;
    await this.#hold(lease, null);
    const unlock = { method: "Unlock" as const, request: { key } };
    while (!lease.hasEnded && (await this.#calls.etcd(unlock)) === null);
  }

  async lockByMutex(lease: Lease): Promise<void> {
    const mutex = lockerOf("Mutex", this.#lock, lease.id);
    while (!lease.hasEnded) {
      const reply = await this.#calls.etcd(mutex.enter, WAIT_MS);
      const unlock = reply && mutex.leave(reply);
      if (unlock === null) {
        await this.#me.sleep(POLL_MS);
        continue;
      }
      await this.#hold(lease, null);
      while (!lease.hasEnded && (await this.#calls.etcd(unlock)) === null);
      return;
    }
  }

  async lockByPolling(key: string): Promise<void> {
    const params = { name: this.#lock, ttlMs: this.#me.ttlMs, waitMs: -1, pollMs: POLL_MS };
    for (;;) {
      const reply = await this.#calls.call({ op: "lock.acquire", params, key }, 2 * POLL_MS);
      if (reply === null || reply.fields.waiting === true) continue;
      if (["LEASE_ENDED", "CANCELLED", "NOT_HELD"].includes(reply.code ?? "")) return;
      if (reply.code !== null) continue;
      const lease = this.#keep(reply);
      await this.#hold(lease, Number(reply.fields.token));
      await this.#calls.release(String(reply.fields.key), () => !lease.hasEnded);
      lease.hasEnded = true;
      return;
    }
  }

  async #hold(lease: Lease, token: number | null): Promise<void> {
    const me = this.#me;
    const holds = (): boolean => !lease.hasEnded && me.process.monotonicMs() < lease.validUntilMs;
    const forget = me.site.beliefs.add({ who: me, name: this.#lock, token, holds });
    await me.workFor(HOLD_MS, () => !lease.hasEnded, { isLong: true });
    forget();
    this.#lock = chooseLock(me);
    me.progressed("thin locks held");
  }

  /** Renews the lease that `reply` names until the lease has ended. */
  #keep({ fields, validUntilMs }: Reply): Lease {
    const { site } = this.#me;
    const lease = { id: String(fields.lease), era: site.era.number, validUntilMs, hasEnded: false };
    site.spawn(this.#renew(lease));
    return lease;
  }

  async #renew(lease: Lease): Promise<void> {
    const me = this.#me;
    while (!lease.hasEnded) {
      const reply = await this.#calls.call({ op: "lease.keepalive", params: { lease: lease.id } });
      const isOld = lease.era < me.site.era.number;
      if (reply?.code === "LEASE_ENDED" || reply?.code === "NO_SUCH_LEASE") {
        if (isOld && me.process.monotonicMs() < lease.validUntilMs)
          sometimes("a thin holder learned of the restore in time");
        lease.hasEnded = true;
      }
      if (reply?.code !== null) continue;
      if (isOld) me.site.fail(`a lease from before the restore is renewed (${lease.id})`);
      lease.validUntilMs = reply.validUntilMs;
      await me.sleep(me.ttlMs / 4);
    }
  }
}
