/**
 * An in-memory implementation of the Network port for any number of hosts in one thread. It can
 * inject delays, one-way packet loss, broken connections and host failures. As with TCP, bytes
 * arrive in order or not at all. If a `Random` is given, the bytes arrive in pieces of random size.
 * All timing comes from the given event loop, so runs on a virtual loop are reproducible.
 */
import type { Address, Connection, Listener, Network, NetworkError } from "../base/network.js";
import { NETWORK_ERROR_CODE } from "../base/network.js";
import type { Cancel, Clock, Random } from "../base/ports.js";
import { MemoryConnection } from "./memory-connection.js";

const FIRST_FREE_PORT = 20_000;

interface Dial {
  readonly from: string;
  readonly to: Address;
  readonly done: (error: NetworkError | null, connection: Connection | null) => void;
  readonly cancelTimeout: Cancel;
}

export interface MemoryNetworkOptions {
  /**
   * If this generator is given, data arrives in chunks of random size. Otherwise it arrives exactly
   * as it was written.
   */
  readonly random?: Random;
}

export class MemoryNetwork {
  readonly #clock: Clock;
  readonly #random: Random | null;
  readonly #listeners = new Map<string, (connection: Connection) => void>();
  readonly #dials = new Set<Dial>();
  readonly #connections = new Set<MemoryConnection>();
  readonly #silent = new Set<string>();
  /** The number of times that each host has crashed. */
  readonly #lives = new Map<string, number>();
  #delayMs = 0;
  #nextPort = FIRST_FREE_PORT;

  constructor(clock: Clock, options: MemoryNetworkOptions = {}) {
    this.#clock = clock;
    this.#random = options.random ?? null;
  }

  /**
   * Returns the network as seen by a process on the host `name`. The returned object stops working
   * when the host crashes, so a restarted process must call this method again.
   */
  host(name: string): Network {
    const life = this.#lifeOf(name);
    return {
      listen: (address, accepted, done) => {
        if (life === this.#lifeOf(name)) this.#listen(name, address, accepted, done);
      },
      connect: (to, timeoutMs, done) => {
        if (life !== this.#lifeOf(name)) return () => undefined;
        return this.#connect(name, to, timeoutMs, done);
      },
    };
  }

  /** Sets the delay for data sent from now on. */
  setDelay(delayMs: number): void {
    this.#delayMs = delayMs;
  }

  /** Blocks all traffic in one direction, including closes and resets, until `heal` is called. */
  silence(from: string, to: string): void {
    this.#silent.add(`${from}>${to}`);
  }

  /** Blocks all traffic between `name` and `others` in both directions. */
  isolate(name: string, others: readonly string[]): void {
    for (const other of others) {
      this.silence(name, other);
      this.silence(other, name);
    }
  }

  /** Unblocks all traffic, and delivers the data that was held back. */
  heal(): void {
    this.#silent.clear();
    this.release();
  }

  /** Delivers held-back data on the paths that are no longer blocked. */
  protected release(): void {
    for (const connection of this.#connections) connection.pump();
    for (const dial of this.#dials) this.#clock.after(0, () => this.#reach(dial));
  }

  /** Breaks all connections between two hosts; both sides get a reset. */
  reset(a: string, b: string): void {
    for (const connection of [...this.#connections]) {
      if (connection.joins(a, b)) connection.broken();
    }
  }

  /**
   * Breaks each connection from `from` to `to` once, after another `bytes` bytes have arrived on
   * it.
   */
  cutAfter(from: string, to: string, bytes: number): void {
    for (const connection of this.#connections) {
      if (connection.local === from && connection.remote.host === to) connection.cutAfter(bytes);
    }
  }

  /** Kills the host's process. Its peers see their connections close. */
  crash(name: string): void {
    this.#lives.set(name, this.#lifeOf(name) + 1);
    for (const key of [...this.#listeners.keys()]) {
      if (key.startsWith(`${name}:`)) this.#listeners.delete(key);
    }
    for (const dial of [...this.#dials]) if (dial.from === name) this.#forget(dial);
    for (const connection of [...this.#connections]) {
      if (connection.local === name) connection.die();
    }
  }

  /** Simulates a power failure. Unlike with `crash`, the host's peers are not notified. */
  vanish(name: string): void {
    for (const connection of [...this.#connections]) {
      if (connection.local === name) connection.vanish();
    }
    this.crash(name);
  }

  /** The number of open connections, counting each side separately. */
  get openConnections(): number {
    let open = 0;
    for (const connection of this.#connections) if (!connection.isOver) open++;
    return open;
  }

  /** How long the fullest connection with limited bandwidth needs to send what it has buffered. */
  get backlogMs(): number {
    let mostMs = 0;
    for (const { local, remote, bufferedBytes } of this.#connections) {
      const bytesEachMs = this.bytesEachMs(local, remote.host);
      if (bytesEachMs !== null) mostMs = Math.max(mostMs, bufferedBytes / bytesEachMs);
    }
    return mostMs;
  }

  get delayMs(): number {
    return this.#delayMs;
  }

  /**
   * Returns the delay for data that is sent now between the two hosts. Subclasses can override this
   * method.
   */
  delayBetween(_from: string, _to: string): number {
    return this.delayMs;
  }

  /**
   * Returns the bandwidth in bytes per millisecond, or null for no limit. Subclasses can override
   * this method.
   */
  bytesEachMs(_from: string, _to: string): number | null {
    return null;
  }

  get clock(): Clock {
    return this.#clock;
  }

  isSilent(from: string, to: string): boolean {
    return this.#silent.has(`${from}>${to}`);
  }

  /** Returns the size of the next piece to deliver, from 1 to `length`. */
  piece(length: number): number {
    return this.#random === null ? length : 1 + this.#random.below(length);
  }

  /** Called by a connection when it is closed and has no more packets in transit. */
  gone(connection: MemoryConnection): void {
    this.#connections.delete(connection);
  }

  #lifeOf(name: string): number {
    return this.#lives.get(name) ?? 0;
  }

  #listen(
    name: string,
    asked: Address,
    accepted: (connection: Connection) => void,
    done: (error: NetworkError | null, listener: Listener | null) => void,
  ): void {
    const address = { host: name, port: asked.port === 0 ? this.#nextPort++ : asked.port };
    const key = `${address.host}:${address.port}`;
    const life = this.#lifeOf(name);
    this.#clock.after(0, () => {
      if (life !== this.#lifeOf(name)) return;
      if (this.#listeners.has(key)) {
        done({ code: NETWORK_ERROR_CODE.inUse, address, message: `${key} is taken` }, null);
        return;
      }
      this.#listeners.set(key, accepted);
      const close = (closed: () => void): void => {
        if (this.#listeners.get(key) === accepted) this.#listeners.delete(key);
        this.#clock.after(0, closed);
      };
      done(null, { address, close });
    });
  }

  #connect(from: string, to: Address, timeoutMs: number, done: Dial["done"]): Cancel {
    const cancelTimeout = this.#clock.after(timeoutMs, () => {
      this.#forget(dial);
      done({ code: NETWORK_ERROR_CODE.timeout, address: to, message: "no answer" }, null);
    });
    const dial: Dial = { from, to, done, cancelTimeout };
    this.#dials.add(dial);
    this.#clock.after(this.delayBetween(from, to.host), () => this.#reach(dial));
    return () => this.#forget(dial);
  }

  #reach(dial: Dial): void {
    const { from, to, done } = dial;
    if (!this.#dials.has(dial) || this.isSilent(from, to.host) || this.isSilent(to.host, from)) {
      return;
    }
    this.#forget(dial);
    const accepted = this.#listeners.get(`${to.host}:${to.port}`);
    if (accepted === undefined) {
      done({ code: NETWORK_ERROR_CODE.refused, address: to, message: "nobody listens" }, null);
      return;
    }
    const near = new MemoryConnection(this, from, to);
    const far = new MemoryConnection(this, to.host, { host: from, port: this.#nextPort++ });
    near.joinTo(far);
    this.#connections.add(near).add(far);
    const fromLife = this.#lifeOf(from);
    const toLife = this.#lifeOf(to.host);
    this.#clock.after(0, () => {
      if (toLife === this.#lifeOf(to.host)) accepted(far);
    });
    this.#clock.after(0, () => {
      if (fromLife === this.#lifeOf(from)) done(null, near);
    });
  }

  #forget(dial: Dial): void {
    dial.cancelTimeout();
    this.#dials.delete(dial);
  }
}
