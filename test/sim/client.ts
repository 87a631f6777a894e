/**
 * A client's process: the product's client over the simulated network, and what user code needs to
 * wait in simulated time. It can stall, sleep, crash, and be restarted.
 */
import { connectOver } from "../../clients/typescript/core/client.js";
import {
  type Client,
  type ConnectOptions,
  type Held,
  LockLostError,
  type Platform,
} from "../../clients/typescript/core/index.js";
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { Outcome } from "../../src/replica/coordinator/index.js";
import { grantDeadline } from "../../src/state/index.js";
import { ADMIN_TOKEN, CALL_PORT, type PlainCall, WEBSOCKET_PORT } from "./client-endpoints.js";
import type { SimCluster } from "./cluster.js";
import type { Recipient } from "./deliveries.js";
import { ETCD_PORT, type EtcdCall, type EtcdReply, PING } from "./etcd-endpoint.js";
import { FrameWire, networkOf } from "./framing.js";
import { drawDrift, type Process } from "./process.js";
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

export class SimClient {
  readonly cluster: SimCluster;
  readonly name: string;
  readonly process: Process;
  readonly random: SeededRandom;
  readonly client: Client;
  /** How many connections were established. */
  connections = 0;
  framesSent = 0;
  /** Receives the frames, if set. */
  onFrame: ((frame: Uint8Array, cameIn: boolean) => void) | null = null;
  /** The margin of its sessions: the time a holder has to stop after it lost a grant. */
  readonly marginMs: number;
  readonly #network: ReturnType<typeof networkOf>;
  readonly #believers = new Set<Believer>();
  /** Grants whose release has begun. */
  readonly #givenBack = new WeakSet<Held>();
  /** The open connections, each with a function that tells its user that it has broken. */
  readonly #wires = new Map<FrameWire, () => void>();

  constructor(cluster: SimCluster, name: string, life: number, options: ConnectOptions) {
    this.cluster = cluster;
    this.name = name;
    this.random = randomStream(cluster.seed, `${name}/${life}`);
    const { random } = this;
    this.process = cluster.process(name, random.below(1_000_000_000), drawDrift(random));
    this.#network = networkOf(cluster.network.host(name), this.process);
    const urls = cluster.namesTried.map(node => `http://${node}:${WEBSOCKET_PORT}`);
    const isShort = randomStream(cluster.seed, `${name}/${life}/margin`).below(2) === 0;
    const { ttlMs } = options;
    this.marginMs =
      isShort || ttlMs === undefined ? SHORT_MARGIN_MS : Math.min(ttlMs / 5, LONG_MARGIN_MS);
    const token = cluster.hasUsers ? { token: ADMIN_TOKEN } : {};
    const own = { owner: name, marginMs: this.marginMs, ...token };
    this.client = connectOver(this.#platform(), urls, { ...own, ...options });
  }

  #platform(): Platform {
    const { cluster, process, random } = this;
    return {
      monotonicMs: () => process.monotonicMs(),
      wallMs: () => process.wallMs(),
      after: (delayMs, callback) => process.after(delayMs, callback),
      schedule: callback => process.schedule(callback),
      below: bound => random.below(bound),
      dial: (url, events) => {
        const { hostname } = new URL(url);
        let wire: FrameWire | null = null;
        let recipient: Recipient | null = null;
        let closed = false;
        const forget = (): void => {
          if (wire !== null) this.#wires.delete(wire);
        };
        const to = { host: hostname, port: WEBSOCKET_PORT };
        const cancel = this.#network.connect(to, 20_000, (error, connection) => {
          if (connection === null) {
            events.onClose(error?.code ?? "failed");
            return;
          }
          wire = new FrameWire(connection, {
            frame: bytes => {
              if (closed) return;
              recipient?.received(bytes, cluster.nowMs, cluster.health.isServing(hostname));
              this.onFrame?.(bytes, true);
              events.onFrame(bytes);
            },
            drained: () => {},
            closed: reason => {
              forget();
              if (!closed) events.onClose(reason);
            },
          });
          this.#wires.set(wire, () => {
            wire = null;
            closed = true;
            events.onClose("reset");
          });
          this.connections += 1;
          events.onOpen();
        });
        return {
          send: frame => {
            this.framesSent += 1;
            recipient ??= cluster.truth.deliveries.greeted(this.name, frame);
            this.onFrame?.(frame, false);
            wire?.send(frame);
          },
          close: () => {
            closed = true;
            cancel();
            forget();
            wire?.close();
          },
        };
      },
    };
  }

  /** In the client's own time. Never resolves once it is dead. */
  sleep(ms: number): Promise<void> {
    return new Promise(resolve => {
      this.process.after(ms, resolve);
    });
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

  /** One call as over HTTP; null: the connection broke, or there was no response in time. */
  plainCall(node: string, call: PlainCall, withinMs: number): Promise<Outcome | null> {
    return this.#exchange({ host: node, port: CALL_PORT }, call, withinMs);
  }

  /** Like `plainCall`, for etcd's Lock and Election services. */
  etcdCall(node: string, call: EtcdCall, withinMs: number): Promise<EtcdReply | null> {
    return this.#exchange({ host: node, port: ETCD_PORT }, call, withinMs);
  }

  /** Delivers a call that the client has given up. The cancellation follows `gapMs` later. */
  lateEtcdCall(node: string, call: EtcdCall, gapMs: number): void {
    void this.#exchange({ host: node, port: ETCD_PORT }, call, gapMs, false);
  }

  #exchange<Reply>(
    to: { host: string; port: number },
    call: object,
    withinMs: number,
    isWaiting = true,
  ): Promise<Reply | null> {
    return new Promise(resolve => {
      let wire: FrameWire | null = null;
      let over = false;
      const finish = (outcome: Reply | null): void => {
        if (over) return;
        over = true;
        cancelTimer();
        cancelDial();
        if (wire !== null) this.#wires.delete(wire);
        wire?.destroy();
        resolve(outcome);
      };
      const cancelTimer = this.process.after(withinMs, () => finish(null));
      const cancelDial = this.#network.connect(to, 2_000, (_error, connection) => {
        if (connection === null) return finish(null);
        wire = new FrameWire(connection, {
          frame: bytes => {
            const text = Buffer.from(bytes).toString();
            if (text !== PING) finish(JSON.parse(text) as Reply);
            else if (isWaiting) wire?.send(Buffer.from(PING));
          },
          drained: () => {},
          closed: () => finish(null),
        });
        this.#wires.set(wire, () => {
          wire = null;
          finish(null);
        });
        wire.send(Buffer.from(JSON.stringify(call)));
      });
    });
  }

  /**
   * Breaks all connections on the client's side only. The nodes consider them open until the
   * returned function is called. Returns null if the client has no connection.
   */
  dropConnections(): (() => void) | null {
    const dropped = [...this.#wires];
    if (dropped.length === 0) return null;
    this.#wires.clear();
    this.process.enter(() => {
      for (const [, broken] of dropped) broken();
    });
    return () => {
      for (const [wire] of dropped) wire.destroy();
    };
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
