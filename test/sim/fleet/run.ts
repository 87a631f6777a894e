/** One fleet run: all clients acquire their locks, a fault strikes, and the fleet must recover. */
import { randomStream, type SeededRandom } from "../../../src/base/random.js";
import type { Simulation } from "../verdict.js";
import { CHECK_EVERY_MS, FleetCluster } from "./cluster.js";
import { Holder } from "./holder.js";
import type { FleetNode } from "./node.js";
import { costsOf, drawPlan, type FleetPlan, formatPlan } from "./plan.js";
import { Promises } from "./promises.js";
import { SilentRun } from "./silent.js";

/** One client in this many also waits for the lock of another client. */
const CONTENDS_ONE_IN = 16;
/** A kernel takes this long to close thousands of sockets. */
const RESETS_WITHIN_MS = 100;
const BURST_WITHIN_MS = 500;
/** Repeated kills are one TTL apart, and each node restarts after `DOWN_MS`. */
const KILLS = 3;
const DOWN_MS = 5_000;
/** The time after the recovery in which a fleet must spread over all nodes again. */
const EVEN_WITHIN_MS = 30_000;

export function fleetOf(seed: number, wanted: Partial<FleetPlan>): Simulation {
  const plan = drawPlan(randomStream(seed, "fleet plan"), wanted);
  const cluster = new FleetCluster(seed, plan);
  const run = plan.silent === undefined ? new FleetRun(cluster) : new SilentRun(cluster);
  return {
    world: cluster,
    play: () => run.whole(),
    finish(violation) {
      const { figures } = run instanceof FleetRun ? run.promises : run;
      cluster.note(`figures: ${JSON.stringify(figures)}`);
      return { digest: cluster.digest(), counts: { fleets: 1 }, violation };
    },
  };
}

class FleetRun {
  readonly promises: Promises;
  readonly #cluster: FleetCluster;
  readonly #random: SeededRandom;
  readonly #holders: readonly Holder[];

  constructor(cluster: FleetCluster) {
    this.#cluster = cluster;
    this.#random = randomStream(cluster.seed, "fleet");
    this.#holders = Array.from(
      { length: cluster.clients },
      (_, at) => new Holder(cluster, `c${at}`),
    );
    this.promises = new Promises(cluster, this.#holders);
  }

  async whole(): Promise<void> {
    const { promises } = this;
    await this.#settle();
    const isRepeated = this.#cluster.plan.fault === "killOften";
    for (let faults = isRepeated ? KILLS : 1; faults > 0; faults -= 1) {
      const victim = await this.#strike();
      await this.#watch(DOWN_MS);
      if (isRepeated) {
        victim.start();
        promises.restarted(victim.name);
      }
      await this.#watch(this.#cluster.plan.ttlMs - DOWN_MS);
    }
    while (promises.isRecovering) await this.#watch(CHECK_EVERY_MS);
    if (!isRepeated) return;
    for (let ms = 0; ms < EVEN_WITHIN_MS && !promises.isEven; ms += 1_000) await this.#watch(1_000);
    promises.checkEven();
  }

  /** Starts the nodes and the fleet, and runs until every client has renewed its lease once. */
  async #settle(): Promise<void> {
    const cluster = this.#cluster;
    const holders = this.#holders;
    const { clients, scale, plan } = cluster;
    cluster.note(`fleet of ${clients * scale} (${clients} × ${scale}): ${formatPlan(plan)}`);
    for (const node of cluster.nodes) node.start();
    await cluster.until("a first leader", () => cluster.leader !== undefined);
    for (const holder of holders) holder.hold(reason => this.promises.lost(holder, reason));
    await cluster.until("all clients hold", () => holders.every(({ isServed }) => isServed));
    cluster.costs = costsOf(plan);
    holders.forEach((holder, at) => {
      if (at % CONTENDS_ONE_IN === 1) holder.contend(holders[at - 1] as Holder);
      if (plan.writes === "steady") holder.writeSteadily();
    });
    await cluster.run(plan.ttlMs / 3 + this.#random.below(1_000));
  }

  async #strike(): Promise<FleetNode> {
    const cluster = this.#cluster;
    const { fault, writes } = cluster.plan;
    await cluster.until("a leader", () => cluster.leader !== undefined);
    const followers = cluster.nodes.filter(({ serves }) => !serves);
    const candidates =
      fault === "reset" ? cluster.nodes : fault === "killFollower" ? followers : [cluster.leader];
    const victim = candidates[this.#random.below(candidates.length)] as FleetNode;
    const sockets = victim.listener?.sockets ?? [];
    cluster.note(`${fault} at ${victim.name}, which has ${sockets.length} connections`);
    this.promises.struck(sockets);
    if (fault === "freeze") victim.freeze();
    else {
      const afterMs = victim.loop.aheadMs;
      for (const one of sockets) one.reset(afterMs + this.#random.below(RESETS_WITHIN_MS), "reset");
      if (fault !== "reset") victim.kill();
    }
    if (writes === "burst") for (const holder of this.#holders) holder.writeOnce(BURST_WITHIN_MS);
    return victim;
  }

  async #watch(ms: number): Promise<void> {
    for (let ranMs = 0; ranMs < ms; ranMs += CHECK_EVERY_MS) {
      await this.#cluster.run(CHECK_EVERY_MS);
      this.promises.check();
    }
  }
}
