/**
 * `startTestCluster()` runs a whole cluster and its clients in one thread, for users' tests. It
 * uses the real modules with a virtual clock, disks and network. README.md explains when the clock
 * advances, and loop-driver.ts implements those rules.
 */
import type { Client, ConnectOptions } from "holdfast-client";
import { TestClient } from "./client.js";
import { Hint } from "./hint.js";
import { LoopDriver } from "./loop-driver.js";
import { MemoryNetwork } from "./memory-network.js";
import { TestNode } from "./node.js";
import { VirtualEventLoop } from "./virtual-loop.js";

export interface TestClusterOptions {
  /** The number of nodes, from 1 to 7. Default: 3. */
  readonly nodes?: number;
  /** The seed for all random choices, an integer from 0 to 2^53-1. Default: 1. */
  readonly seed?: number;
  /**
   * Runs the nodes with `--give-way-needs-evidence`, so that a failing queue worker is slowed down
   * only after other workers have completed items that it failed. Default: false.
   */
  readonly giveWayNeedsEvidence?: boolean;
}

/** A cluster that runs in this process, on a virtual clock that the test controls. */
export interface TestCluster extends AsyncDisposable {
  /** The virtual time that has passed since the cluster became ready, in milliseconds. */
  readonly nowMs: number;
  /**
   * Creates a real client that uses an in-memory connection and the cluster's clock. `namespace`,
   * such as `staging/billing`, takes the place of the path of a real client's endpoints.
   */
  connect(options?: ConnectOptions & { readonly namespace?: string }): Client;
  /**
   * Advances the clock by `ms`. Resolves after all events within that time have run, including the
   * promise callbacks that they trigger. Concurrent calls share one clock, so their durations
   * overlap instead of adding up.
   */
  advance(ms: number): Promise<void>;
  /**
   * Advances the clock until `promise` settles, and returns its result. Rejects if it has not
   * settled within `limitMs` (default: 60,000).
   */
  until<T>(promise: PromiseLike<T>, limitMs?: number): Promise<T>;
  /**
   * Pauses the client, like SIGSTOP. The client's clocks keep running, but no timer fires and no
   * message is sent or received. Calls that are made during the pause wait until the client is
   * resumed.
   */
  pause(client: Client): void;
  /**
   * Resumes a paused client. The client then uses its clocks to determine whether it still holds
   * its locks.
   */
  resume(client: Client): void;
  /**
   * Kills the leader's process. Resolves when another node is the leader, the old leader has
   * restarted from its disk as a follower, and clients have reconnected. This takes a few seconds
   * of virtual time.
   */
  dropLeader(): Promise<void>;
  /** Drops the client's keep-alives while `on` is true. All other messages are delivered. */
  loseKeepAlives(client: Client, on: boolean): void;
  /** Closes all clients, including paused ones, and stops the nodes. Nothing keeps running. */
  close(): Promise<void>;
}

const MAX_NODES = 7;
const LONGEST_ELECTION_MS = 60_000;
const UNTIL_MS = 60_000;
/** How long to wait for the clients to close. The clients' own timeout for closing is shorter. */
const CLOSE_WITHIN_MS = 10_000;
/** The longest time before a client retries with a new leader. */
const ASKED_AGAIN_WITHIN_MS = 250;

/**
 * Starts a cluster, and resolves when it has a leader. Rejects with a `RangeError` for invalid
 * options.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const { nodes = 3, seed = 1, giveWayNeedsEvidence = false } = options;
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > MAX_NODES)
    throw new RangeError(`nodes must be an integer from 1 to ${MAX_NODES}; got ${nodes}`);
  if (!Number.isSafeInteger(seed) || seed < 0)
    throw new RangeError(`seed must be an integer from 0 to 2^53-1; got ${seed}`);
  const cluster = new Cluster({ nodes, seed, giveWayNeedsEvidence });
  await cluster.begin();
  return cluster;
}

class Cluster implements TestCluster {
  readonly #seed: number;
  readonly #loop = new VirtualEventLoop();
  readonly #network = new MemoryNetwork(this.#loop);
  readonly #driver: LoopDriver;
  readonly #hint = new Hint();
  readonly #nodes: readonly TestNode[];
  readonly #clients = new Map<Client, TestClient>();
  readonly #namespaces = new Map<string, string>();
  #beganMs = 0;
  /** Serialises calls to `dropLeader`. */
  #dropping: Promise<void> = Promise.resolve();
  #closing: Promise<void> | null = null;

  constructor({ nodes, seed, giveWayNeedsEvidence }: Required<TestClusterOptions>) {
    this.#seed = seed;
    this.#driver = new LoopDriver(
      this.#loop,
      () => this.#isResponseDue(),
      isIdle => this.#idle(isIdle),
    );
    const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
    const environment = {
      loop: this.#loop,
      network: this.#network,
      seed,
      names,
      namespaces: this.#namespaces,
      giveWayNeedsEvidence,
      onFatal: (message: string) => {
        throw new Error(message);
      },
    };
    this.#nodes = names.map(name => new TestNode(name, environment));
  }

  async begin(): Promise<void> {
    for (const node of this.#nodes) node.start();
    await this.#advanceUntil("no leader was elected", () => this.#isWell());
    this.#beganMs = this.#loop.monotonicMs();
  }

  get nowMs(): number {
    return this.#loop.monotonicMs() - this.#beganMs;
  }

  connect(options: ConnectOptions & { readonly namespace?: string } = {}): Client {
    if (this.#closing !== null) throw closedError();
    const environment = {
      loop: this.#loop,
      network: this.#network,
      driver: this.#driver,
      seed: this.#seed,
      nodes: this.#nodes.map(({ name }) => name),
    };
    const host = `c${this.#clients.size + 1}`;
    const made = new TestClient(host, environment, options);
    this.#namespaces.set(host, made.client.namespace);
    this.#clients.set(made.client, made);
    return made.client;
  }

  async advance(ms: number): Promise<void> {
    await this.#driver.advance(checkedMs("ms", ms));
  }

  async until<T>(promise: PromiseLike<T>, limitMs = UNTIL_MS): Promise<T> {
    checkedMs("limitMs", limitMs);
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    if (await this.#driver.advance(limitMs, () => isSettled)) return promise;
    throw new Error(`the promise did not settle within ${limitMs} ms of virtual time`);
  }

  pause(client: Client): void {
    this.#of(client).process.pause();
  }

  resume(client: Client): void {
    this.#of(client).process.resume();
    this.#driver.kick();
  }

  loseKeepAlives(client: Client, on: boolean): void {
    this.#of(client).losesKeepAlives = on;
  }

  dropLeader(): Promise<void> {
    const dropped = this.#dropping.then(() => this.#dropLeader());
    this.#dropping = dropped.catch(() => {});
    return dropped;
  }

  async #dropLeader(): Promise<void> {
    await this.#advanceUntil("no leader was elected", () => this.#leader !== undefined);
    const dropped = this.#leader;
    if (dropped === undefined) throw new Error("the leader has just lost its leadership");
    dropped.kill();
    const canElect = this.#nodes.length > 2;
    if (canElect)
      await this.#advanceUntil("no other leader was elected", () => this.#leader !== undefined);
    dropped.start();
    await this.#advanceUntil(
      "the restarted node has not caught up",
      () => this.#isWell() && !this.#isResponseDue(),
    );
    await this.#driver.advance(ASKED_AGAIN_WITHIN_MS);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#driver.clear(closedError());
    const clients = [...this.#clients.values()];
    for (const { process } of clients) process.resume();
    let open = clients.length;
    for (const { client } of clients)
      void client.close().finally(() => {
        open -= 1;
      });
    await this.#driver.advance(CLOSE_WITHIN_MS, () => open === 0);
    this.#driver.stop(closedError());
    this.#hint.disarm();
    for (const { process } of clients) process.end();
    for (const node of this.#nodes) node.kill();
  }

  #idle(isIdle: boolean): void {
    this.#hint.disarm();
    if (isIdle && [...this.#clients.values()].some(({ waits }) => waits))
      this.#hint.arm(this.nowMs);
  }

  get #leader(): TestNode | undefined {
    return this.#nodes.find(({ serves }) => serves);
  }

  /**
   * Returns whether the leader is serving requests and all other nodes have caught up with the
   * leader.
   */
  #isWell(): boolean {
    const leader = this.#leader;
    if (leader === undefined) return false;
    const { appliedIndex } = leader;
    return this.#nodes.every(node => node.knowsLeader && node.appliedIndex >= appliedIndex);
  }

  #isResponseDue(): boolean {
    const nowMs = this.#loop.monotonicMs();
    for (const client of this.#clients.values()) if (client.isResponseDue(nowMs)) return true;
    return false;
  }

  async #advanceUntil(problem: string, condition: () => boolean): Promise<void> {
    if (await this.#driver.advance(LONGEST_ELECTION_MS, condition)) return;
    throw new Error(`${problem} within ${LONGEST_ELECTION_MS} ms of virtual time`);
  }

  #of(client: Client): TestClient {
    const found = this.#clients.get(client);
    if (found !== undefined) return found;
    throw new TypeError("unknown client: it was not created by this cluster's connect()");
  }
}

function closedError(): Error {
  return new Error("this test cluster is closed; start another one");
}

function checkedMs(name: string, ms: number): number {
  if (Number.isFinite(ms) && ms >= 0) return ms;
  throw new RangeError(`${name} must be a number of milliseconds, 0 or more; got ${ms}`);
}
