/**
 * The ordinary faults around a disaster. Programs are disconnected, cut off or paused, and the
 * leader of a recovered cluster crashes if the plan says so.
 */
import { randomStream, type SeededRandom } from "../../../src/base/random.js";
import { sometimes } from "../coverage.js";
import { waysBetween } from "../network.js";
import { oneOf } from "./choice.js";
import { MAX_TTL_MS } from "./plan.js";
import type { Program } from "./program.js";
import { MACHINES, type Site } from "./site.js";

const MAX_GAP_MS = 2_000;
const MAX_DOWN_MS = 1_500;
const MAX_CRASHES = 3;

export class Mishaps {
  readonly #site: Site;
  readonly #random: SeededRandom;
  /** Cancels the next crash or restart. */
  #cancel: () => void = () => {};
  #isCrashing = false;
  #isOver = false;
  /** The number of programs that are paused or cut off. */
  #disturbed = 0;
  #programs: readonly Program[] = [];

  constructor(site: Site) {
    this.#site = site;
    this.#random = randomStream(site.seed, "mishaps");
  }

  get areRepaired(): boolean {
    return !this.#isCrashing && this.#disturbed === 0;
  }

  /** Disturbs `programs` until `end` is called. Only `pausable` programs are paused. */
  disturb(programs: readonly Program[], pausable: readonly Program[]): void {
    const random = this.#random;
    this.#programs = programs;
    this.#site.loop.after(random.below(MAX_GAP_MS), () => {
      if (this.#isOver) return;
      if (random.below(4) === 0) this.#pause(oneOf(random, pausable));
      else this.#disconnect(oneOf(random, programs));
      this.disturb(programs, pausable);
    });
  }

  /** Called when the cluster is lost. A node that is down then stays down. */
  suspend(): void {
    this.#cancel();
    this.#isCrashing = false;
  }

  /**
   * Cuts a third of the programs off from all machines. They cannot learn of the recovery, so they
   * rely on their grants until their own clocks end them.
   */
  strand(): void {
    const site = this.#site;
    for (const { name } of this.#programs) {
      if (this.#random.below(3) > 0) continue;
      const ms = this.#random.below(2 * MAX_TTL_MS);
      site.note(`${name} is cut off for ${ms} ms`);
      const reconnect = site.network.cutOff(waysBetween(name, MACHINES));
      this.#disturbed += 1;
      site.loop.after(ms, () => {
        this.#disturbed -= 1;
        reconnect();
      });
    }
  }

  /** Called when a recovered cluster serves. */
  resume(): void {
    if (this.#site.plan.crashes === "leader") this.#crashLater(1 + this.#random.below(MAX_CRASHES));
  }

  end(): void {
    this.#isOver = true;
  }

  #disconnect(program: Program): void {
    const close = program.dropConnections();
    if (close === null) return;
    this.#site.note(`${program.name} loses its connections`);
    this.#site.loop.after(this.#random.below(MAX_GAP_MS), close);
  }

  #pause({ name, process }: Program): void {
    const ms = this.#random.below(2 * MAX_TTL_MS);
    this.#site.note(`${name} is paused for ${ms} ms`);
    this.#disturbed += 1;
    process.pause();
    this.#site.loop.after(ms, () => {
      this.#disturbed -= 1;
      process.resume();
    });
  }

  #crashLater(crashes: number): void {
    const site = this.#site;
    const random = this.#random;
    this.#isCrashing = crashes > 0;
    if (crashes === 0) return;
    this.#cancel = site.loop.after(random.below(MAX_GAP_MS), () => {
      const { leader } = site;
      if (leader === undefined) return this.#crashLater(crashes);
      if (site.nowMs < site.era.precautions.quietUntilMs)
        sometimes("a leader crashed during the quiet time");
      leader.crash(random.below(2) === 0);
      this.#cancel = site.loop.after(random.below(MAX_DOWN_MS), () => {
        leader.start();
        this.#crashLater(crashes - 1);
      });
    });
  }
}
