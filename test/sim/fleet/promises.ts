/**
 * Checks what a cluster promises under overload. A client is displaced if a fault breaks or freezes
 * one of its connections. The fleet has recovered when every client is connected to a running node,
 * holds its lock, and has finished its write of the burst.
 */
import type { FleetCluster } from "./cluster.js";
import type { Holder } from "./holder.js";
import type { Socket } from "./socket.js";

/** A displaced client may dial both other nodes, and a few clients return to their first node. */
const MAX_HANDSHAKES_PER_DISPLACED = 2.25;
/** The clients of a frozen node have less time, because they must first notice its silence. */
const FROZEN_CAPACITY = 0.8;
const RECOVERY_TTLS = 3;
const MAX_LEADERLESS_MS = 2_000;
/** The greatest share of the fleet on one node, once the fleet has had time to even out. */
const MAX_SHARE = 0.45;

export class Promises {
  readonly #cluster: FleetCluster;
  readonly #holders: readonly Holder[];
  /** When each client was last displaced. */
  readonly #displacedAtMs = new Map<string, number>();
  /** Until when each displaced client may lose its lock in a fleet beyond the capacity. */
  readonly #exposedUntilMs = new Map<string, number>();
  #faultAtMs = 0;
  #ledAtMs = 0;
  #isWithinCapacity = true;
  #isRecovering = false;
  /** The number of further handshakes that the clients displaced by the last fault may make. */
  #handshakesLeft = 0;
  /** The node that has restarted since the last fault, and the clients that have yet to dial it. */
  #restarted: { readonly node: string; readonly clients: Set<string> } | null = null;
  readonly figures = { displaced: 0, handshakes: 0, lostLocks: 0, recoveryMs: 0, leaderlessMs: 0 };

  constructor(cluster: FleetCluster, holders: readonly Holder[]) {
    this.#cluster = cluster;
    this.#holders = holders;
    cluster.onHandshake = (socket, node) => this.#handshake(socket, node);
    cluster.onWastedHandshake = () =>
      this.#fail("a node serves the handshake of a client that has left");
  }

  get isRecovering(): boolean {
    return this.#isRecovering;
  }

  /** Records a fault that breaks or freezes `sockets`. */
  struck(sockets: readonly Socket[]): void {
    const { nowMs, plan } = this.#cluster;
    const names = new Set(sockets.map(({ client }) => client.name));
    // The capacity assumes a third of the fleet on each node, which an earlier fault has changed.
    const isFirst = this.#displacedAtMs.size === 0;
    const surplus = isFirst ? 1 : Math.max(1, (3 * names.size) / this.#holders.length);
    const capacity = plan.fault === "freeze" ? FROZEN_CAPACITY : 1;
    this.#isWithinCapacity = !this.#isRecovering && plan.load * surplus <= capacity;
    for (const name of names) {
      this.#displacedAtMs.set(name, nowMs);
      // A lease that is not renewed after the fault is lost within one TTL.
      this.#exposedUntilMs.set(name, nowMs + plan.ttlMs);
    }
    this.figures.displaced += names.size;
    this.#handshakesLeft = MAX_HANDSHAKES_PER_DISPLACED * names.size;
    this.#restarted = null;
    this.#faultAtMs = nowMs;
    this.#ledAtMs = nowMs;
    this.#isRecovering = true;
  }

  /** A client that still waits at both other nodes is right to dial the restarted node once. */
  restarted(node: string): void {
    this.#restarted = { node, clients: new Set(this.#displacedAtMs.keys()) };
  }

  lost({ name }: Holder, reason: string): void {
    this.#cluster.note(`${name} loses its lock (${reason})`);
    this.figures.lostLocks += 1;
    if (this.#cluster.nowMs >= (this.#exposedUntilMs.get(name) ?? 0))
      this.#fail(`${name} lost its lock although its node stayed up`);
    if (this.#isWithinCapacity) this.#fail(`${name} lost its lock in a fleet within the capacity`);
  }

  /** Must be called regularly from the first fault on. */
  check(): void {
    const { nowMs, leader, truth } = this.#cluster;
    truth.checkBeliefs();
    if (leader !== undefined) this.#ledAtMs = nowMs;
    const leaderlessMs = Math.round(nowMs - this.#ledAtMs);
    this.figures.leaderlessMs = Math.max(this.figures.leaderlessMs, leaderlessMs);
    if (leaderlessMs > MAX_LEADERLESS_MS) this.#fail(`no leader served for ${leaderlessMs} ms`);
    if (this.#isRecovering) this.#checkRecovery();
  }

  /** Whether no node has much more than its share of the fleet. */
  get isEven(): boolean {
    return this.#connected().every(({ length }) => length <= MAX_SHARE * this.#holders.length);
  }

  checkEven(): void {
    const counts = this.#connected().map(({ length }) => length);
    this.#cluster.note(`connections by node: ${counts.join(" ")}`);
    if (!this.isEven) this.#fail(`the fleet stays piled up on one node (${counts.join(" ")})`);
  }

  #checkRecovery(): void {
    const { nowMs, plan } = this.#cluster;
    const sinceMs = Math.round(nowMs - this.#faultAtMs);
    this.figures.recoveryMs = Math.max(this.figures.recoveryMs, sinceMs);
    const connected = new Set(this.#connected().flat());
    // A lease that a client requests while it is disconnected may arrive with little time left.
    for (const [name, untilMs] of this.#exposedUntilMs)
      if (nowMs < untilMs && !connected.has(name))
        this.#exposedUntilMs.set(name, Math.max(untilMs, nowMs + plan.ttlMs / 3));
    const waiting = this.#holders.filter(
      ({ name, isServed, isWriting }) =>
        !isServed || !connected.has(name) || (plan.writes === "burst" && isWriting),
    );
    if (waiting.length > 0 && sinceMs <= RECOVERY_TTLS * plan.ttlMs) return;
    this.#isRecovering = false;
    if (waiting.length > 0)
      this.#fail(`the fleet did not recover within three TTLs (${waiting.length} clients wait)`);
    this.#cluster.note(`all clients are served again after ${sinceMs} ms`);
  }

  /** Returns the names of the clients that are connected to each running node. */
  #connected(): (readonly string[])[] {
    return this.#cluster.nodes.map(({ isRunning, listener }) => {
      const sockets = isRunning && listener !== null ? listener.sockets : [];
      return sockets.filter(({ isOpen }) => isOpen).map(({ client }) => client.name);
    });
  }

  #handshake({ client: { name } }: Socket, node: string): void {
    if (!this.#isRecovering) return;
    const displacedAtMs = this.#displacedAtMs.get(name);
    if (displacedAtMs === undefined) this.#fail(`${name} dialled although its node stayed up`);
    // A client that an earlier fault has displaced may be returning to its first node.
    if (displacedAtMs !== this.#faultAtMs) return;
    this.figures.handshakes += 1;
    if (node === this.#restarted?.node && this.#restarted.clients.delete(name)) return;
    if (--this.#handshakesLeft < 0) this.#fail("the displaced clients make too many handshakes");
  }

  #fail(what: string): void {
    this.#cluster.truth.fail(what, "bound");
  }
}
