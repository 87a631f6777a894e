/** Checks what a cluster promises under overload, and collects the figures of a fleet run. */
import type { FleetCluster } from "./cluster.js";
import type { Holder } from "./holder.js";
import { TTL_MS } from "./plan.js";
import type { Socket } from "./socket.js";

const MAX_HANDSHAKES_PER_DISPLACED = 2.2;
const RECOVERY_MS = 3 * TTL_MS;
const MAX_LEADERLESS_MS = 2_000;
/** The greatest share of the fleet that one node may have while all three nodes are running. */
const MAX_SHARE = 0.6;

export class Promises {
  readonly #cluster: FleetCluster;
  readonly #holders: readonly Holder[];
  /** When a fault last broke or froze a connection of each client. */
  readonly #displacedAtMs = new Map<string, number>();
  #faultAtMs = 0;
  #ledAtMs = 0;
  #isRecovering = false;
  readonly figures = {
    displaced: 0,
    handshakes: 0,
    "lost locks": 0,
    "recovery ms": 0,
    "leaderless ms": 0,
    "largest share %": 0,
    "others lost": 0,
    "others dialled": 0,
  };

  constructor(cluster: FleetCluster, holders: readonly Holder[]) {
    this.#cluster = cluster;
    this.#holders = holders;
    cluster.onHandshake = socket => this.#handshake(socket);
    cluster.onWastedHandshake = () =>
      this.#fail("a node serves the handshake of a client that has left");
  }

  /** Some client has not been served since the last fault. */
  get isRecovering(): boolean {
    return this.#isRecovering;
  }

  /** Records a fault that breaks or freezes `sockets`. */
  struck(sockets: readonly Socket[]): void {
    const { nowMs } = this.#cluster;
    const names = new Set(sockets.map(({ client }) => client.name));
    for (const name of names) this.#displacedAtMs.set(name, nowMs);
    this.figures.displaced += names.size;
    this.#faultAtMs = nowMs;
    this.#ledAtMs = nowMs;
    this.#isRecovering = true;
  }

  lost({ name }: Holder, reason: string): void {
    const { nowMs, plan } = this.#cluster;
    this.#cluster.note(`${name} loses its lock (${reason})`);
    this.figures["lost locks"] += 1;
    if (nowMs - (this.#displacedAtMs.get(name) ?? -TTL_MS) >= TTL_MS) {
      this.figures["others lost"] += 1;
      this.#fail(`${name} lost its lock although its node stayed up`);
    }
    if (plan.load <= 1) this.#fail(`${name} lost its lock in a fleet within the capacity`);
  }

  /** Must be called regularly from the first fault on. */
  check(): void {
    const { nowMs, leader, plan, truth } = this.#cluster;
    const { figures } = this;
    truth.checkBeliefs();
    if (leader !== undefined) this.#ledAtMs = nowMs;
    const leaderlessMs = Math.round(nowMs - this.#ledAtMs);
    figures["leaderless ms"] = Math.max(figures["leaderless ms"], leaderlessMs);
    if (leaderlessMs > MAX_LEADERLESS_MS) this.#fail(`no leader served for ${leaderlessMs} ms`);
    if (!this.#isRecovering) return;
    const sinceMs = Math.round(nowMs - this.#faultAtMs);
    figures["recovery ms"] = Math.max(figures["recovery ms"], sinceMs);
    const connected = new Set(
      this.#openSockets()
        .flat()
        .map(({ client }) => client.name),
    );
    const waiting = this.#holders.filter(
      one =>
        !one.isServed || !connected.has(one.name) || (plan.writes === "burst" && one.isWriting),
    );
    if (waiting.length > 0 && sinceMs <= RECOVERY_MS) return;
    this.#isRecovering = false;
    if (waiting.length > 0)
      this.#fail(`the fleet did not recover within three TTLs (${waiting.length} clients wait)`);
    this.#cluster.note(`all clients are served again after ${sinceMs} ms`);
  }

  checkBalance(): void {
    const counts = this.#openSockets().map(({ length }) => length);
    const share = Math.max(...counts) / this.#holders.length;
    const { figures } = this;
    this.#cluster.note(`connections by node: ${counts.join(" ")}`);
    figures["largest share %"] = Math.max(figures["largest share %"], Math.round(100 * share));
    if (share > MAX_SHARE) this.#fail(`the fleet piled up on one node (${counts.join(" ")})`);
  }

  #openSockets(): (readonly Socket[])[] {
    return this.#cluster.nodes.map(({ isRunning, listener }) =>
      isRunning ? (listener?.sockets.filter(({ isOpen }) => isOpen) ?? []) : [],
    );
  }

  #handshake({ client: { name } }: Socket): void {
    if (!this.#isRecovering) return;
    const { figures } = this;
    if (!this.#displacedAtMs.has(name)) {
      figures["others dialled"] += 1;
      this.#fail(`${name} dialled although its node stayed up`);
    }
    if (++figures.handshakes > MAX_HANDSHAKES_PER_DISPLACED * figures.displaced)
      this.#fail(`too many handshakes (for ${figures.displaced} displaced clients)`);
  }

  #fail(what: string): void {
    this.#cluster.truth.fail(what);
  }
}
