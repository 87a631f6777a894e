/** The three nodes of a fleet run, with their network, the simulated time and the log of events. */
import { createHash } from "node:crypto";
import { STATE_LIMITS } from "../../../src/state/index.js";
import { MemoryNetwork } from "../../../src/testing/memory-network.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import { Truth } from "../truth.js";
import { drain, ENOUGH } from "../world.js";
import type { ListenerHost } from "./listener.js";
import { FleetNode, NODE_NAMES } from "./node.js";
import { type Costs, costsOf, type FleetPlan, sizeOf } from "./plan.js";
import { HOP_MS, type Socket } from "./socket.js";

/** The approximate number of simulated clients, whatever the size of the fleet. */
const CLIENTS = 200;
/** Linux sends a dropped SYN again after this time, and doubles the time for each further SYN. */
const SYN_AGAIN_MS = 1_000;
export const CHECK_EVERY_MS = 100;
const START_WITHIN_MS = 60_000;

export class FleetCluster implements ListenerHost {
  readonly seed: number;
  readonly plan: FleetPlan;
  /** Steps are free until the fleet has started. */
  costs: Costs;
  /** The number of real clients for which each simulated client stands. */
  readonly scale: number;
  readonly clients: number;
  readonly time = new VirtualEventLoop();
  readonly network = new MemoryNetwork(this.time);
  readonly nodes: readonly FleetNode[];
  readonly truth = new Truth(STATE_LIMITS, () => this.#committedAtMs);
  readonly notes: string[] = [];
  readonly #digest = createHash("md5");
  /** By the clock of the node that applies an entry, which is ahead during an iteration. */
  #committedAtMs = 0;
  events = 0;
  endsAtMs = Number.POSITIVE_INFINITY;
  /** A client has run, so its promises must run before the next event. */
  hasClientRun = false;
  /** An error in a client's promises or listeners, where nothing would catch it. */
  failure: unknown = null;
  onNote: (atMs: number, what: string) => void = () => {};
  /** Called when a connection enters the accept queue of a running node. */
  onHandshake: (socket: Socket, node: string) => void = () => {};
  onWastedHandshake: () => void = () => {};

  constructor(seed: number, plan: FleetPlan) {
    this.seed = seed;
    this.plan = plan;
    this.costs = costsOf({ ...plan, slowness: 0 });
    this.scale = plan.silent !== undefined ? 1 : Math.ceil(sizeOf(plan) / CLIENTS);
    this.clients = Math.round(sizeOf(plan) / this.scale);
    this.nodes = NODE_NAMES.map(name => new FleetNode(this, name));
    this.network.delayBetween = from => HOP_MS + this.#node(from).loop.aheadMs;
  }

  get nowMs(): number {
    return this.time.monotonicMs();
  }

  get leader(): FleetNode | undefined {
    return this.nodes.find(({ serves }) => serves);
  }

  committed(node: FleetNode, index: number, term: number, entry: Uint8Array, inTerm: number): void {
    this.#committedAtMs = node.loop.monotonicMs();
    this.truth.committed(node.name, index, term, entry, inTerm);
  }

  /** Performs the TCP handshake of `socket` with the kernel of the node `name`. */
  dial(name: string, socket: Socket, afterMs = 0): void {
    this.time.after(afterMs + HOP_MS, () => {
      if (socket.isClosed || this.#node(name).hasVanished) return;
      const { listener, isRunning } = this.#node(name);
      if (listener === null) socket.reset(0, "connection refused");
      else if (listener.offer(socket)) {
        if (isRunning) this.onHandshake(socket, name);
        socket.toClient(0, events => events.onReached?.());
      } else this.dial(name, socket, Math.max(SYN_AGAIN_MS, 2 * afterMs));
    });
  }

  note(what: string): void {
    const line = `${this.nowMs.toFixed(3)} ${what}`;
    this.#digest.update(line);
    this.notes.push(line);
    this.onNote(this.nowMs, what);
  }

  digest(): string {
    return this.#digest.update(`${this.events} ${this.truth.machine.hash()}`).digest("hex");
  }

  /** Runs all events of the next `ms`. */
  async run(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    while (this.time.turn(endMs)) {
      this.events += 1;
      if (this.hasClientRun) {
        this.hasClientRun = false;
        await drain();
      }
      if (this.failure !== null) throw this.failure;
      if (this.nowMs > this.endsAtMs) throw ENOUGH;
    }
    this.time.advance(Math.max(0, endMs - this.nowMs));
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    for (let ranMs = 0; !condition(); ranMs += CHECK_EVERY_MS) {
      if (ranMs > START_WITHIN_MS) this.truth.fail(`never came: ${what}`, "liveness");
      await this.run(CHECK_EVERY_MS);
    }
  }

  #node(name: string): FleetNode {
    return this.nodes[NODE_NAMES.indexOf(name)] as FleetNode;
  }
}
