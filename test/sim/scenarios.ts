/**
 * Scripted faults: sequences of steps, each waiting for a certain state of the cluster, for cases
 * in which consensus implementations have lost data and which random faults hardly ever produce. A
 * completed scenario begins again, and leaves all nodes running and connected.
 */
import type { SeededRandom } from "../../src/base/random.js";
import type { SimCluster } from "./cluster.js";
import type { SimNode } from "./node.js";
import { Trap } from "./trap.js";

const LOOK_MS = 2;
/** A step that is not possible within this time ends the scenario. */
const PATIENCE_MS = 3_000;

export abstract class Scenario {
  protected readonly cluster: SimCluster;
  protected readonly random: SeededRandom;
  readonly #isOver: () => boolean;
  readonly #completed: () => void;

  /** `tells` is called whenever the scenario completes. */
  constructor(
    cluster: SimCluster,
    random: SeededRandom,
    isOver: () => boolean,
    completed: () => void,
  ) {
    this.cluster = cluster;
    this.random = random;
    this.#isOver = isOver;
    this.#completed = completed;
  }

  begin(): void {
    this.after(300 + this.random.below(700), () => {
      this.whenLeads(this.cluster.nodes, leader => {
        this.#completed();
        this.tell(leader);
      });
    });
  }

  protected abstract tell(leader: SimNode): void;

  protected anew(): void {
    this.cluster.network.heal();
    for (const node of this.cluster.nodes) {
      if (node.isForgetful) this.#findDisk(node);
      this.start(node);
    }
    this.begin();
  }

  /** Polls for the condition, and restarts the scenario when it takes too long. */
  protected whenLeads(nodes: readonly SimNode[], then: (leader: SimNode) => void): void {
    const untilMs = this.cluster.nowMs + PATIENCE_MS;
    const look = (): void => {
      const leader = nodes.find(node => node.leads);
      if (leader !== undefined) then(leader);
      else if (this.cluster.nowMs > untilMs) this.anew();
      else this.after(LOOK_MS, look);
    };
    look();
  }

  /** Other nodes receive nothing from it any more; its clients do. */
  protected muffle(node: SimNode): void {
    this.cluster.note(`muffle ${node.name}`);
    for (const other of this.others(node)) this.cluster.network.silence(node.name, other.name);
  }

  protected isolate(node: SimNode): void {
    this.cluster.note(`isolate ${node.name}`);
    this.cluster.network.isolate(
      node.name,
      this.others(node).map(({ name }) => name),
    );
  }

  protected crash(node: SimNode): void {
    if (!node.isUp) return;
    this.cluster.note(`crash ${node.name}`);
    node.crash(false);
  }

  protected start(node: SimNode): void {
    if (node.isUp) return;
    this.cluster.note(`start ${node.name}`);
    node.start();
  }

  protected others(...nodes: readonly SimNode[]): readonly SimNode[] {
    return this.cluster.nodes.filter(one => !nodes.includes(one));
  }

  protected after(ms: number, then: () => void): void {
    this.cluster.loop.after(ms, () => {
      if (!this.#isOver()) then();
    });
  }

  protected get isOver(): boolean {
    return this.#isOver();
  }

  #findDisk(node: SimNode): void {
    this.cluster.note(`the disk of ${node.name} is found`);
    if (node.isUp) node.kill();
    node.disk.find();
  }
}

/**
 * Figure 8 of the Raft paper: a leader crashes with entries that no other node has; its successor
 * does the same; the first one returns, replicates its old entries to the third node and crashes
 * again; the second one returns. A node that considered those entries committed has lost them now.
 */
export class FigureEight extends Scenario {
  protected override tell(first: SimNode): void {
    this.muffle(first);
    this.after(100 + this.random.below(350), () => {
      this.crash(first);
      this.whenLeads(this.others(first), second => this.#secondFalls(first, second));
    });
  }

  #secondFalls(first: SimNode, second: SimNode): void {
    this.muffle(second);
    this.after(5 + this.random.below(60), () => {
      this.crash(second);
      this.cluster.network.heal();
      this.start(first);
      this.whenLeads([first], () => this.#firstFallsAgain(first, second));
    });
  }

  #firstFallsAgain(first: SimNode, second: SimNode): void {
    this.after(this.random.below(40), () => {
      this.crash(first);
      this.start(second);
      this.after(1_500, () => this.anew());
    });
  }
}

/**
 * A voter votes and loses power at once, on a slow disk; the candidate wins with that vote and is
 * isolated. The third node, which knows of none of this, requests a vote in the same term.
 */
export class DoubleVote extends Scenario {
  protected override tell(third: SimNode): void {
    this.crash(third);
    const voters = this.others(third);
    const slowMs = 30 + this.random.below(150);
    const undos = voters.map(node => node.disk.slowDown(() => slowMs));
    const quick = (): void => {
      for (const undo of undos) undo();
    };
    this.cluster.loop.after(PATIENCE_MS, quick);
    this.whenLeads(voters, winner => {
      quick();
      this.isolate(winner);
      for (const voter of this.others(winner, third)) {
        this.crash(voter);
        this.after(1 + this.random.below(20), () => this.start(voter));
      }
      this.start(third);
      this.after(2_000, () => this.anew());
    });
  }
}

/**
 * A candidate loses power while it requests a vote, on a slow disk, and the request is lost. When
 * it is back, the other node campaigns in the same term and requests the vote that the first one
 * gave itself.
 */
export class HastyCandidate extends Scenario {
  protected override tell(leader: SimNode): void {
    this.crash(leader);
    const voters = this.others(leader);
    const slowMs = 30 + this.random.below(150);
    const undos = voters.map(node => node.disk.slowDown(() => slowMs));
    const { consensus, loop } = this.cluster;
    const over = (): void => {
      consensus.onCandidate = () => {};
      for (const undo of undos) undo();
    };
    loop.after(PATIENCE_MS, over);
    consensus.onCandidate = id => {
      const candidate = voters.find(({ memberId, isUp }) => isUp && memberId === id);
      if (this.isOver || candidate === undefined || candidate.trap !== null) return;
      consensus.onCandidate = () => {};
      for (const { name } of voters)
        if (name !== candidate.name) this.cluster.network.silence(candidate.name, name);
      candidate.trap = new Trap("after send", 1, () => {
        over();
        this.crash(candidate);
        this.after(1 + this.random.below(20), () => {
          this.cluster.network.heal();
          this.start(candidate);
        });
      });
    };
    this.after(PATIENCE_MS, () => this.anew());
  }
}

/**
 * Entries that two nodes committed while the third was isolated exist on these two only. Then one
 * of them restarts with an empty directory and the other is down: no leader may be elected until
 * one is back.
 */
export class EmptyDisk extends Scenario {
  /** Entries after which all members know each other's incarnations. */
  static readonly #SETTLED = 20;

  protected override tell(leader: SimNode): void {
    const [behind, forgetful] = this.others(leader);
    const isSettled = this.cluster.nodes.every(
      node => (node.log?.status().appliedIndex ?? 0) > EmptyDisk.#SETTLED,
    );
    if (!isSettled || behind === undefined || forgetful === undefined) {
      this.begin();
      return;
    }
    this.isolate(behind);
    this.after(150 + this.random.below(250), () => {
      if (!forgetful.isUp || forgetful.stopping) {
        this.anew();
        return;
      }
      this.cluster.note(`empty disk for ${forgetful.name}`);
      forgetful.kill();
      forgetful.loseDisk();
      this.crash(leader);
      // A node remembers on its disk which directory another one had, and how much log that had
      // only until it is restarted.
      this.crash(behind);
      this.cluster.network.heal();
      this.start(behind);
      this.start(forgetful);
      this.after(1_500 + this.random.below(1_000), () => {
        this.start(leader);
        this.after(this.random.below(1_500), () => this.anew());
      });
    });
  }
}

/**
 * One follower is isolated and the leader's disk is slow: what the other follower acknowledges is
 * durable on one disk only. Then the leader loses power, and that follower stops, too.
 */
export class LonelyCopy extends Scenario {
  protected override tell(leader: SimNode): void {
    const [behind, keeper] = this.others(leader);
    if (behind === undefined || keeper === undefined) return;
    const slowMs = 80 + this.random.below(200);
    this.isolate(behind);
    const quick = leader.disk.slowDown(() => slowMs);
    this.cluster.loop.after(PATIENCE_MS, quick);
    this.after(100 + this.random.below(300), () => {
      quick();
      this.crash(leader);
      this.crash(keeper);
      this.cluster.network.heal();
      this.start(leader);
      this.after(2_000, () => this.anew());
    });
  }
}

/**
 * The leader is cut off from the others but not from its clients, and stalls again and again, so
 * that its own ticks are slow to detect that it has lost its majority. Meanwhile leases end under
 * another leader.
 */
export class StallingLeader extends Scenario {
  protected override tell(leader: SimNode): void {
    const { process } = leader;
    const endMs = this.cluster.nowMs + 2_500 + this.random.below(3_000);
    this.cutOff(leader);
    const stall = (): void => {
      if (this.cluster.nowMs >= endMs || !process.isAlive) {
        this.anew();
        return;
      }
      process.pause();
      this.cluster.loop.after(100 + this.random.below(800), () => {
        process.resume();
        this.after(1 + this.random.below(60), stall);
      });
    };
    stall();
  }

  protected cutOff(leader: SimNode): void {
    this.isolate(leader);
  }
}

/**
 * A stalling leader that keeps its newest follower, which goes on forwarding reads. If that
 * follower is a learner, or one of more than three voters, the other nodes elect another leader.
 */
export class StallingPair extends StallingLeader {
  protected override cutOff(leader: SimNode): void {
    const follower = this.cluster.members.findLast(node => node !== leader && node.isUp);
    const pair = follower === undefined ? [leader] : [leader, follower];
    const others = this.others(...pair).map(({ name }) => name);
    this.cluster.note(`isolate ${pair.map(({ name }) => name).join(" with ")}`);
    for (const { name } of pair) this.cluster.network.isolate(name, others);
  }
}

/**
 * No message passes between the leader and the others, and no link reports it. The leader continues
 * for half a second or more, and proposes entries that will be truncated; it reconnects just after
 * its successor began.
 */
export class SilentLeader extends Scenario {
  protected override tell(leader: SimNode): void {
    this.cluster.note(`silence around ${leader.name}`);
    for (const { name } of this.others(leader)) {
      this.cluster.network.silence(leader.name, name);
      this.cluster.network.silence(name, leader.name);
    }
    this.after(700 + this.random.below(900), () => {
      this.cluster.network.heal();
      this.after(500 + this.random.below(1_000), () => this.anew());
    });
  }
}
