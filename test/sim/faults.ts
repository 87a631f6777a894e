/**
 * Random faults: each seed draws which kinds occur, how often and how severe, and they strike at
 * random times until the safety phase is over. `heal` ends all of them. The kinds are in faults/,
 * one file per concern; each strike has a random stream of its own, so that a new kind changes no
 * other.
 */
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { SimCluster } from "./cluster.js";
import { CLIENT_FAULTS } from "./faults/clients.js";
import { CLOCK_FAULTS } from "./faults/clocks.js";
import { type Fault, FaultContext, type FaultState, type Sufferers } from "./faults/context.js";
import { DISK_FAULTS } from "./faults/disk.js";
import { NETWORK_FAULTS } from "./faults/network.js";
import { PROCESS_FAULTS } from "./faults/processes.js";

const FAULT_KINDS: Readonly<Record<string, Fault>> = {
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...CLOCK_FAULTS,
  ...PROCESS_FAULTS,
  ...CLIENT_FAULTS,
};

/**
 * Kinds that are kept in only a fraction (1/n) of the seeds that drew them: they suspend checks, or
 * hide everything else.
 */
const RARE: Readonly<Record<string, number>> = { clockRace: 4, crashLoop: 2, crashAll: 2 };

/** Not the number of kinds, so that a new kind changes no draw of the others. */
const SPREAD = 38;

/** Changes to the drawn faults; see `Overrides`. */
export interface FaultLimits {
  readonly faults?: readonly string[];
  readonly without?: readonly string[];
  readonly blind?: boolean;
  /** Strikes by their number, from 1. */
  readonly skip?: readonly number[];
}

export class Faults {
  readonly #cluster: SimCluster;
  readonly #limits: FaultLimits;
  readonly #random: SeededRandom;
  readonly #sufferers: Sufferers;
  /** The kinds that occur, and their severity. */
  readonly #hardness: ReadonlyMap<string, number>;
  readonly #everyMs: number;
  readonly #state: FaultState = { isOver: false, undos: new Set(), damaged: null };
  /** The number of strikes, for every kind. */
  readonly struck = new Map(Object.keys(FAULT_KINDS).map(kind => [kind, 0]));
  #strikes = 0;

  constructor(cluster: SimCluster, sufferers: Sufferers, limits: FaultLimits = {}) {
    this.#cluster = cluster;
    this.#limits = limits;
    this.#sufferers = sufferers;
    this.#random = randomStream(cluster.seed, "faults");
    const all = Object.keys(FAULT_KINDS);
    const many = 1 + this.#random.below(SPREAD);
    this.#everyMs = [150, 500, 1_500, 4_000][this.#random.below(4)] ?? 500;
    const drawn = all.flatMap((kind): [string, number][] => {
      const random = randomStream(cluster.seed, `kind/${kind}`);
      const isOn = random.below(SPREAD) < many && random.below(RARE[kind] ?? 1) === 0;
      return isOn ? [[kind, random.below(3)]] : [];
    });
    const kinds = limits.faults?.map((kind): [string, number] => [kind, 2]) ?? drawn;
    this.#hardness = new Map(kinds);
    const told = kinds.map(([kind, hardness]) => `${kind}/${hardness}`).join(" ");
    cluster.note(`faults every ${this.#everyMs} ms: ${told}`);
    const pauses = randomStream(cluster.seed, "restarts");
    cluster.equip(node => {
      node.onFailed = () => {
        const afterMs = this.#state.isOver ? 1 : 1 + pauses.below(2_000);
        cluster.loop.after(afterMs, () => {
          if (!node.isUp) node.start();
        });
      };
    });
  }

  start(): void {
    const { blind = true } = this.#limits;
    if (blind && this.#hardness.size > 0) this.#next();
  }

  #next(): void {
    this.#cluster.loop.after(1 + this.#random.below(2 * this.#everyMs), () => {
      if (this.#state.isOver) return;
      const kinds = [...this.#hardness.keys()];
      this.#strike(kinds[this.#random.below(kinds.length)] as string);
      this.#next();
    });
  }

  /** Each strike draws from a stream of its own, so that leaving one out changes no other. */
  #strike(kind: string): void {
    const { without = [], skip = [] } = this.#limits;
    this.#strikes += 1;
    const random = randomStream(this.#cluster.seed, `strike/${this.#strikes}`);
    const hardness = this.#hardness.get(kind) ?? 0;
    const context = new FaultContext(this.#cluster, this.#sufferers, this.#state, random, hardness);
    if (without.includes(kind) || skip.includes(this.#strikes)) return;
    if (FAULT_KINDS[kind]?.(context) === true)
      this.struck.set(kind, (this.struck.get(kind) ?? 0) + 1);
  }

  /** The number of strikes, including those that were left out. */
  get strikes(): number {
    return this.#strikes;
  }

  /** Ends all faults and restarts all nodes. */
  heal(): void {
    const { undos } = this.#state;
    this.#state.isOver = true;
    this.#cluster.note("healed");
    for (const undo of [...undos]) undo();
    for (const node of this.#cluster.nodes) {
      if (node.asksInVain) {
        if (node.isUp) node.kill();
        node.askMembers();
      }
      if (!node.isUp) node.start();
    }
  }
}
