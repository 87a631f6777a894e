/**
 * What one strike of a fault works with: the cluster, a random stream of its own, the severity of
 * its kind in this seed, and the duty to undo its effect, after its own time or when all faults
 * end.
 */
import type { SeededRandom } from "../../../src/base/random.js";
import type { SimClient } from "../client.js";
import type { SimCluster } from "../cluster.js";
import type { SimNode } from "../node.js";

/** The clients, for faults that hit them. */
export interface Sufferers {
  /** Names of all clients' hosts. */
  hosts(): readonly string[];
  /** The clients that are alive. */
  clients(): readonly SimClient[];
  /** The client crashes, and another takes its place. */
  killClient(client: SimClient): void;
}

/** What all kinds share. */
export interface FaultState {
  /** No further fault may strike. */
  isOver: boolean;
  /** The function that undoes each lasting effect, and the hosts that may keep the effect. */
  readonly undos: Map<() => void, readonly string[]>;
  /** The nodes that keep their faults, and stay down if they are down. */
  readonly unhealed: Set<string>;
  /** The one node, if any, whose data are damaged: never more than a minority. */
  damaged: SimNode | null;
}

export class FaultContext {
  readonly cluster: SimCluster;
  readonly sufferers: Sufferers;
  readonly state: FaultState;
  readonly random: SeededRandom;
  /** 0, 1 or 2, from mild to severe. The same for all strikes of the kind in one seed. */
  readonly hardness: number;

  constructor(
    cluster: SimCluster,
    sufferers: Sufferers,
    state: FaultState,
    random: SeededRandom,
    hardness: number,
  ) {
    this.cluster = cluster;
    this.sufferers = sufferers;
    this.state = state;
    this.random = random;
    this.hardness = hardness;
  }

  get isOver(): boolean {
    return this.state.isOver;
  }

  note(what: string): void {
    this.cluster.note(what);
  }

  pick<T>(from: readonly T[]): T | undefined {
    return from[this.random.below(Math.max(1, from.length))];
  }

  /** One of these values, by severity. */
  byHardness<T>(mild: T, hard: T, harsh: T): T {
    return [mild, hard, harsh][this.hardness] as T;
  }

  /** A running node, or null if the draw hit none. */
  upNode(): SimNode | null {
    const node = this.node();
    return node.isUp && !node.stopping ? node : null;
  }

  node(): SimNode {
    return this.pick(this.cluster.nodes) as SimNode;
  }

  leader(): SimNode | null {
    return this.cluster.nodes.find(node => node.isUp && node.serves) ?? null;
  }

  client(): SimClient | null {
    return this.pick(this.sufferers.clients().filter(client => client.process.isRunning)) ?? null;
  }

  /** Nodes are twice as likely as clients. */
  host(): string {
    const { names } = this.cluster;
    return this.pick([...names, ...names, ...this.sufferers.hosts()]) as string;
  }

  othersThan(name: string): string[] {
    return this.cluster.names.filter(other => other !== name);
  }

  /** Some shorter and some longer than elections and leases. */
  timeMs(): number {
    return 1 + this.random.below(this.pick([30, 300, 1_500, 6_000]) as number);
  }

  /**
   * Calls `undo` once, after `ms` or when the safety phase ends. If one of `hosts` is not healed
   * then, the effect lasts through the liveness phase. An effect that only slows a node names no
   * host, because a slow leader may slow the whole cluster.
   */
  standFor(ms: number, undo: () => void, hosts: readonly string[] = []): void {
    const { undos } = this.state;
    const once = (): void => {
      if (undos.delete(once)) undo();
    };
    undos.set(once, hosts);
    this.cluster.loop.after(ms, () => {
      if (!this.isOver) once();
    });
  }

  /**
   * Repeats `step` until `ms` have passed or all faults end; it returns the delay until the next
   * time.
   */
  repeatFor(ms: number, step: () => number): void {
    const endMs = this.cluster.nowMs + ms;
    const next = (): void => {
      if (this.isOver || this.cluster.nowMs >= endMs) return;
      this.cluster.loop.after(step(), next);
    };
    next();
  }

  later(ms: number, then: () => void): void {
    this.cluster.loop.after(ms, () => {
      if (!this.isOver) then();
    });
  }

  /** Restarts the node after a while, or at once when all faults end. */
  startLater(node: SimNode, mostMs = this.pick([20, 400, 3_000]) as number): void {
    this.later(1 + this.random.below(mostMs), () => this.start(node));
  }

  start(node: SimNode): void {
    if (node.isUp || this.state.unhealed.has(node.name)) return;
    this.note(`start ${node.name}`);
    node.start();
  }
}

/** Strikes, if that is possible now; returns whether it did. */
export type Fault = (context: FaultContext) => boolean;
