/**
 * Faults that depend on the state of the cluster and strike at the worst moment, where those of
 * faults.ts strike at random. A run has one such plan or none. Each plan covers a case in which
 * consensus implementations have lost data.
 */
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { SimCluster } from "./cluster.js";
import { PLANS, type Plan } from "./defaults.js";
import { IsolatedChange, IsolatedRemoval } from "./isolated-changes.js";
import type { SimNode } from "./node.js";
import { PausedFailover } from "./paused-failover.js";
import {
  DoubleVote,
  EmptyDisk,
  FigureEight,
  HastyCandidate,
  LonelyCopy,
  SilentLeader,
  StallingLeader,
  StallingPair,
} from "./scenarios.js";
import { SlowReplay } from "./slow-replay.js";
import { Trap } from "./trap.js";

/** Not the number of plans, so that a new plan changes no draw of the others. */
const SPREAD = 11;

/** Plans that were added later replace a similar one in some of the seeds. */
function instead(cluster: SimCluster, drawn: Plan | null): Plan | null {
  const { seed } = cluster;
  // Entries pause only in the seeds with the smallest slices (settings.ts).
  const mayEndSlice = cluster.drawn.watchSliceEvents === 1;
  if (mayEndSlice && (drawn === "leaderHunt" || drawn === "musicalChairs")) return "pausedFailover";
  if (drawn === "stallingLeader" && randomStream(seed, "adversary/replay").below(2) === 0)
    return "slowReplay";
  const isOther = randomStream(seed, "adversary/instead").below(2) === 0;
  if (drawn === "stallingLeader" && isOther) return "stallingPair";
  return drawn === "doubleVote" && isOther ? "hastyCandidate" : drawn;
}

export class Adversary {
  readonly plan: Plan | null;
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #withins: SeededRandom;
  strikes = 0;
  #over = false;
  /** The leader at the last check. */
  #hunted: SimNode | null = null;

  /** `plan`: replaces the one drawn; "none" for none. */
  constructor(cluster: SimCluster, plan?: Plan | "none") {
    this.#cluster = cluster;
    this.#random = randomStream(cluster.seed, "adversary");
    this.#withins = randomStream(cluster.seed, "adversary/within");
    const drawn = PLANS.slice(0, SPREAD)[this.#random.below(2 * SPREAD)] ?? null;
    this.plan = plan === "none" ? null : (plan ?? instead(cluster, drawn));
    cluster.note(`plan: ${String(this.plan)}`);
  }

  start(): void {
    const completed = (): void => {
      this.strikes += 1;
    };
    const told = [this.#cluster, this.#random, () => this.#over, completed] as const;
    if (this.plan === "figureEight") new FigureEight(...told).begin();
    else if (this.plan === "doubleVote") new DoubleVote(...told).begin();
    else if (this.plan === "lonelyCopy") new LonelyCopy(...told).begin();
    else if (this.plan === "stallingLeader") new StallingLeader(...told).begin();
    else if (this.plan === "stallingPair") new StallingPair(...told).begin();
    else if (this.plan === "silentLeader") new SilentLeader(...told).begin();
    else if (this.plan === "lonelyChange") new IsolatedChange(...told).begin();
    else if (this.plan === "lonelyFarewell") new IsolatedRemoval(...told).begin();
    else if (this.plan === "emptyDisk") new EmptyDisk(...told).begin();
    else if (this.plan === "hastyCandidate") new HastyCandidate(...told).begin();
    else if (this.plan === "slowReplay") new SlowReplay(...told).begin();
    else if (this.plan === "pausedFailover") new PausedFailover(...told).begin();
    else if (this.plan === "leaderHunt") this.#hunt();
    else if (this.plan !== null) this.#again();
  }

  /** Must be called before the nodes that are down are restarted. */
  heal(): void {
    this.#over = true;
    this.#cluster.network.heal();
    for (const node of this.#cluster.nodes) {
      if (!node.isForgetful) continue;
      if (node.isUp) node.kill();
      node.disk.find();
    }
  }

  #again(): void {
    this.#cluster.loop.after(200 + this.#random.below(2_500), () => {
      if (this.#over) return;
      this.strikes += 1;
      if (this.plan === "powerStorm") this.#powerStorm();
      else this.#musicalChairs();
      this.#again();
    });
  }

  /** All disks are slow, then some or all nodes lose power. */
  #powerStorm(): void {
    const { nodes, loop } = this.#cluster;
    const slowest = 5 + this.#random.below(150);
    const random = randomStream(this.#random.below(2 ** 32), "storm");
    const undos = nodes.map(node => node.disk.slowDown(() => random.below(slowest)));
    this.#cluster.note(`power storm, syncs up to ${slowest} ms`);
    loop.after(20 + this.#random.below(400), () => {
      for (const undo of undos) undo();
      const most = this.#random.below(3);
      const isWithin = this.#withins.below(2) === 0;
      for (const node of nodes)
        if (!this.#over && this.#random.below(3) <= most) this.#crash(node, isWithin);
    });
  }

  /** Each new leader is crashed or partitioned a moment later. */
  #hunt(): void {
    this.#cluster.loop.after(5 + this.#random.below(60), () => {
      if (this.#over) return;
      const early = this.#random.below(2) === 0;
      const falls = (node: SimNode): boolean => (early ? node.leads : node.serves);
      const leader = this.#cluster.nodes.find(node => node.isUp && falls(node)) ?? null;
      if (leader !== null && leader !== this.#hunted) {
        this.strikes += 1;
        this.#hunted = leader;
        this.#cluster.loop.after(this.#random.below(120), () => this.#fell(leader));
      }
      this.#hunt();
    });
  }

  #fell(node: SimNode): void {
    if (this.#over || !node.isUp || node.stopping) return;
    const how = this.#random.below(3);
    if (how === 0) this.#crash(node);
    else if (how === 1) this.#cutOff(node, 300 + this.#random.below(1_500));
    else {
      const { process } = node;
      const ms = 200 + this.#random.below(1_500);
      this.#cluster.note(`pause ${node.name} for ${ms}`);
      process.pause();
      this.#cluster.loop.after(ms, () => process.resume());
    }
    this.#cluster.loop.after(2_000, () => {
      this.#hunted = null;
    });
  }

  /** The leader and one other node are cut off from each other; the third reaches both. */
  #musicalChairs(): void {
    const { nodes, names } = this.#cluster;
    const leader = nodes.find(node => node.isUp && node.serves);
    if (leader === undefined) return;
    const others = names.filter(name => name !== leader.name);
    const other = others[this.#random.below(others.length)] ?? leader.name;
    this.#cluster.note(`cut ${leader.name} from ${other}`);
    this.#cluster.network.isolate(leader.name, [other]);
    if (this.#random.below(2) === 0)
      this.#cluster.loop.after(this.#random.below(300), () => {
        const third = nodes.find(node => node !== leader && node.name !== other);
        if (third !== undefined && !this.#over) this.#crash(third);
      });
    this.#healAfter(500 + this.#random.below(2_500));
  }

  /** `isWithin`: during its next disk operation. */
  #crash(node: SimNode, isWithin = false): void {
    if (!node.isUp || node.isForgetful) return;
    const isSilent = this.#random.below(4) === 0;
    const downMs = 1 + this.#random.below(600);
    const crash = (): void => {
      if (this.#over) return;
      this.#cluster.note(
        `crash ${node.name}${isWithin ? ", within an operation of its disk" : ""}`,
      );
      node.crash(isSilent);
      this.#cluster.loop.after(downMs, () => {
        if (node.isUp || this.#over) return;
        this.#cluster.note(`start ${node.name}`);
        node.start();
      });
    };
    if (isWithin && node.trap === null) node.trap = new Trap("within disk", 1, crash);
    else if (!isWithin) crash();
  }

  #cutOff(node: SimNode, ms: number): void {
    this.#cluster.note(`cut off ${node.name} for ${ms}`);
    const { names, network } = this.#cluster;
    network.isolate(
      node.name,
      names.filter(name => name !== node.name),
    );
    this.#healAfter(ms);
  }

  #healAfter(ms: number): void {
    this.#cluster.loop.after(ms, () => {
      if (!this.#over) this.#cluster.network.heal();
    });
  }
}
