/** A client of the simulated cluster, whose beliefs about its grants are compared with the log. */
import {
  type Client,
  type ConnectOptions,
  type Held,
  LockLostError,
} from "../../clients/typescript/core/index.js";
import { randomStream } from "../../src/base/random.js";
import { grantDeadline } from "../../src/state/index.js";
import { ADMIN_TOKEN } from "./client-endpoints.js";
import { ClientProcess } from "./client-process.js";
import type { SimCluster } from "./cluster.js";
import { type Believer, Violation } from "./truth.js";

/** The minimum: clock drift over a lease's time must not look like a suspended machine. */
const SHORT_MARGIN_MS = 30;
/** The maximum: sessions of their own may have shorter leases. */
const LONG_MARGIN_MS = 600;

/**
 * Whether the cluster no longer knew the grant when it was released. Then it cannot say that an
 * earlier copy of the request, whose response was lost, has released it.
 */
function isForgotten(held: Held): boolean {
  try {
    held.assertHeld();
    return false;
  } catch (error) {
    return error instanceof LockLostError && error.details.cause === "the cluster says: forgotten";
  }
}

/** Whether the client derived the loss from a deadline, rather than from a report of the end. */
const isForeseen = ({ details }: LockLostError): boolean => /about to/.test(String(details.cause));

export class SimClient extends ClientProcess {
  readonly cluster: SimCluster;
  readonly client: Client;
  framesSent = 0;
  /** What keeps its workload from finishing, if the workload knows. */
  waitsFor = "";
  readonly frameListeners = new Set<(frame: Uint8Array, cameIn: boolean) => void>();
  /** The margin of its sessions: the time a holder has to stop after it lost a grant. */
  readonly marginMs: number;
  readonly #believers = new Set<Believer>();
  /** Grants whose release has begun. */
  readonly #givenBack = new WeakSet<Held>();

  constructor(cluster: SimCluster, name: string, life: number, options: ConnectOptions) {
    super(cluster, name, life);
    this.cluster = cluster;
    const isShort = randomStream(cluster.seed, `${name}/${life}/margin`).below(2) === 0;
    const { ttlMs } = options;
    this.marginMs =
      isShort || ttlMs === undefined ? SHORT_MARGIN_MS : Math.min(ttlMs / 5, LONG_MARGIN_MS);
    const token = cluster.hasUsers ? { token: ADMIN_TOKEN } : {};
    const own = { owner: name, marginMs: this.marginMs, ...token };
    const sent = (frame: Uint8Array): void => {
      this.framesSent += 1;
      for (const listener of this.frameListeners) listener(frame, false);
    };
    const received = (frame: Uint8Array): void => {
      for (const listener of this.frameListeners) listener(frame, true);
    };
    this.client = this.connect(cluster.namesTried, { ...own, ...options }, { sent, received });
  }

  /** From now on the checks may ask at any time whether the client considers the grant held. */
  believe(held: Held): () => void {
    const { process } = this;
    let deadlineMs = Number.NEGATIVE_INFINITY;
    let lostAtMs = Number.POSITIVE_INFINITY;
    const { signal, marginMs } = held;
    const lost = (): void => {
      lostAtMs = process.monotonicMs();
      this.#mustHaveEnded(held);
    };
    if (signal.aborted) lost();
    else signal.addEventListener("abort", lost, { once: true });
    const forget = this.believeIn(held.name, held.key, () => {
      const { remainingMs } = held;
      const nowMs = process.monotonicMs();
      if (remainingMs > 0) {
        deadlineMs = nowMs + remainingMs;
        return true;
      }
      if (!this.#mayStillStop(held)) return false;
      return nowMs < Math.min(lostAtMs, deadlineMs) + marginMs;
    });
    return () => {
      signal.removeEventListener("abort", lost);
      forget();
    };
  }

  /**
   * A grant that the client has given up by its own clock belongs to its holder for another margin,
   * in which the holder has to stop. A machine that was suspended has used up its margin.
   */
  #mayStillStop(held: Held): boolean {
    const { aborted, reason } = held.signal;
    if (!aborted || this.process.hasSlept || this.#givenBack.has(held)) return false;
    return reason instanceof LockLostError && (reason.reason === "unproven" || isForeseen(reason));
  }

  /**
   * Releases a grant, which only its holder does: from now on the client does not consider it held.
   */
  async release(held: Held): Promise<{ readonly heldToTheEnd: boolean }> {
    const { truth } = this.cluster;
    const { key } = held;
    this.#givenBack.add(held);
    const wasHeld = !held.signal.aborted;
    const told = await held.release();
    if (!this.process.isAlive) return told;
    // Also false if the client gave the lease up itself, and the cluster does not know yet.
    if (told.heldToTheEnd && truth.holds(key))
      truth.fail(`${key} was answered as released and holds`);
    const isReleased = truth.keys.last(key)?.cause === "released";
    if (!told.heldToTheEnd && wasHeld && isReleased && !isForgotten(held))
      truth.fail(`${key} was released, and answered as ended before`);
    return told;
  }

  /**
   * If the cluster is reported to have ended the grant, it has; only a doubt is the client's own.
   */
  #mustHaveEnded(held: Held): void {
    const { reason } = held.signal;
    if (!(reason instanceof LockLostError) || reason.reason === "unproven") return;
    const { truth } = this.cluster;
    if (!truth.holds(held.key)) return;
    if (isForeseen(reason) && grantDeadline(truth.machine.state, held.key) !== null) return;
    const what = `${this.name} was told that ${held.key} is ${reason.reason}, and it holds`;
    // A listener must not throw.
    this.cluster.failure ??= new Violation(what);
  }

  believeIn(name: string, key: string, holds: () => boolean): () => void {
    const { process, cluster } = this;
    const believer: Believer = {
      who: this.name,
      name,
      key,
      believes: () => (process.isRunning && !process.clocksLie ? holds() : null),
    };
    cluster.truth.believers.add(believer);
    this.#believers.add(believer);
    return () => {
      cluster.truth.believers.delete(believer);
      this.#believers.delete(believer);
    };
  }

  /** Like `believeIn`, for the claim of an item that has a time limit. */
  believeInClaim(token: number, holds: () => boolean): void {
    const { process, name: who } = this;
    const believes = () => (process.isRunning && !process.clocksLie ? holds() : null);
    this.cluster.truth.claimBelievers.set(token, { who, name: "", key: "", believes });
  }

  /** The client considers at least one grant held. */
  get holds(): boolean {
    for (const believer of this.#believers) if (believer.believes() === true) return true;
    return false;
  }

  /** The client crashes. */
  die(): void {
    this.process.end();
    this.cluster.network.crash(this.name);
    for (const believer of this.#believers) this.cluster.truth.believers.delete(believer);
  }
}
