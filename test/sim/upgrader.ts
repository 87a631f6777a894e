/**
 * An administrator who upgrades the nodes one by one, rolls some of them back, and tries to
 * finalize at any moment. A stand-in plays the previous release (earlier-format.ts).
 */
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { SimCluster } from "./cluster.js";
import { sometimes } from "./coverage.js";
import type { Upgrade } from "./defaults.js";
import { earlierFormat } from "./earlier-format.js";
import { finalizeAtLeader, finalizeThrough } from "./finalize.js";
import type { SimNode } from "./node.js";
import { callAt } from "./probes.js";

const DRAWN: readonly Upgrade[] = ["none", "none", "pending", "finalized", "finalized"];
const RETRY_MS = 300;

export class Upgrader {
  readonly upgrade: Upgrade;
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #intervalMs: number;
  /** If false, a node changes its release only when a fault restarts it. */
  #restarts = false;
  #isOver = false;

  constructor(cluster: SimCluster, upgrade?: Upgrade) {
    this.#cluster = cluster;
    const random = randomStream(cluster.seed, "upgrade");
    this.#random = random;
    const drawn = this.#pick(DRAWN) as Upgrade;
    this.upgrade = upgrade ?? drawn;
    this.#intervalMs = this.#pick([100, 250, 600]) as number;
    cluster.note(`upgrade: ${this.upgrade}`);
    if (this.upgrade === "none") return;
    const { format } = cluster;
    format.previous = earlierFormat(cluster.seed);
    cluster.note(`the previous release writes format ${format.previous}`);
    cluster.equip(node => {
      node.isOld = !format.hasEntries || (!format.isNewest && random.below(2) === 0);
    });
  }

  start(restarts: boolean): void {
    this.#restarts = restarts;
    if (this.upgrade === "none") return;
    this.#cluster.format.onOpened = leader => this.#mayDepose(this.#cluster.node(leader), 1);
    this.#next();
  }

  /** Leaves every node on the release that it has. */
  finish(): void {
    this.#isOver = true;
    const { format, members } = this.#cluster;
    if (!format.isNewest && members.every(({ isUpgraded }) => isUpgraded))
      sometimes("an upgraded cluster kept its format");
  }

  /**
   * Upgrades all members and finalizes, in a healthy cluster. Returns a query for the missing
   * steps. The query also takes these steps, so call it regularly.
   */
  complete(): () => readonly string[] {
    const cluster = this.#cluster;
    let isDone = false;
    let nextMs = 0;
    cluster.isStill = false;
    this.#restarts = true;
    return () => {
      const { members, nowMs } = cluster;
      const old = members.find(({ isUpgraded }) => !isUpgraded);
      if (old !== undefined) {
        this.#install(old, false);
        return [`the upgrade of ${old.name}`];
      }
      if (!isDone && nowMs >= nextMs) {
        nextMs = nowMs + RETRY_MS;
        const node = this.#pick(members) as SimNode;
        // Some scenarios add a learner that has no machine, and it would block every attempt.
        const gone = cluster.membership.members.find(({ name }) => !cluster.names.includes(name));
        if (gone !== undefined) callAt(node, "cluster.remove", { member: gone.name });
        finalizeThrough(cluster, node, () => {
          isDone = true;
        });
      }
      return isDone ? [] : ["a successful call"];
    };
  }

  #next(): void {
    this.#cluster.loop.after(1 + this.#random.below(2 * this.#intervalMs), () => {
      if (this.#isOver) return;
      if (this.#cluster.format.hasEntries) this.#act();
      this.#next();
    });
  }

  #act(): void {
    const { format, nodes } = this.#cluster;
    const dice = this.#random.below(10);
    const old = this.#pick(nodes.filter(({ isOld }) => isOld));
    const upgraded = this.#pick(nodes.filter(({ isOld }) => !isOld));
    if (dice < 4 && old !== undefined) this.#install(old, false);
    else if (dice === 4 && upgraded !== undefined && !format.isNewest) {
      sometimes("a member was rolled back");
      this.#install(upgraded, true);
    } else if (this.upgrade === "finalized" && (!format.isNewest || dice === 0)) this.#finalize();
  }

  #install(node: SimNode, isOld: boolean): void {
    if (node.isOld !== isOld)
      this.#cluster.note(`${node.name} gets the ${isOld ? "previous" : "current"} release`);
    node.isOld = isOld;
    // Restarts of several nodes at once would be an outage.
    if (this.#restarts && !this.#cluster.nodes.some(one => one.isUp && one.stopping))
      this.#restart(node);
    else if (this.#restarts) this.#cluster.loop.after(RETRY_MS, () => this.#catchUp(node));
  }

  #catchUp(node: SimNode): void {
    if (!this.#isOver && node.isUp && node.isUpgraded === node.isOld)
      this.#install(node, node.isOld);
  }

  #restart(node: SimNode): void {
    if (!node.isUp || node.stopping) return;
    this.#cluster.note(`restart ${node.name}`);
    node.stop(() => node.start());
  }

  #finalize(): void {
    const cluster = this.#cluster;
    const leader = cluster.nodes.find(({ serves }) => serves);
    const node = this.#pick(cluster.nodes.filter(({ isUpgraded }) => isUpgraded));
    if (leader?.isUpgraded === true && this.#random.below(3) === 0)
      finalizeAtLeader(cluster, leader);
    else if (node !== undefined) finalizeThrough(cluster, node);
    if (leader !== undefined && !cluster.format.isNewest) this.#mayDepose(leader, 8);
  }

  /** Sometimes ends the leader's term, within the time that `hops` messages may take. */
  #mayDepose(leader: SimNode, hops: number): void {
    if (!this.#restarts || this.#random.below(3) > 0) return;
    const { loop, settings } = this.#cluster;
    loop.after(this.#random.below(hops * settings.delayMs[1]), () => {
      if (this.#isOver || !leader.serves || leader.stopping) return;
      sometimes("the leader changed during finalize");
      if (this.#random.below(2) === 0) return this.#restart(leader);
      this.#cluster.note(`crash ${leader.name}`);
      leader.crash(this.#random.below(2) === 0);
      loop.after(1 + this.#random.below(500), () => {
        if (!this.#isOver && !leader.isUp) leader.start();
      });
    });
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[this.#random.below(Math.max(1, from.length))];
  }
}
