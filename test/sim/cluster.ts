/** The simulated cluster: its nodes, and the checks that follow its log. */
import { randomStream } from "../../src/base/random.js";
import type { Leadership } from "../../src/log/port/index.js";
import { ClusterIds } from "./cluster-ids.js";
import { Consensus } from "./consensus.js";
import { sometimes } from "./coverage.js";
import type { Drawn } from "./defaults.js";
import { LogFormat } from "./log-format.js";
import { Membership } from "./membership.js";
import type { MessageFaults, MessageFaultsHost } from "./message-faults.js";
import { SimNode } from "./node.js";
import { raiseApiLimits } from "./ordinary-limits.js";
import { Truth } from "./truth.js";
import { World } from "./world.js";

export class SimCluster extends World {
  /** All nodes, members or not; new ones are added at the end. */
  readonly nodes: SimNode[];
  /** Names that new nodes may get; clients try them from the start. */
  spareNames: readonly string[] = [];
  readonly truth: Truth;
  readonly consensus: Consensus;
  readonly membership: Membership;
  readonly format: LogFormat = new LogFormat(this);
  readonly clusterIds = new ClusterIds(what => this.truth.fail(what));
  /** Faults of messages between peers, by direction. */
  readonly messageFaults = new Map<string, MessageFaults>();
  readonly messageFaultsHost: MessageFaultsHost;
  /** There are no faults and no membership changes: the first leader must lead to the end. */
  isStill = false;
  /** What operators start members with: commands that have ended one. */
  readonly skipCommands = new Set<string>();
  /** Rights may be enforced: each client shows who it is. */
  hasUsers = false;
  /** The number of writes that probes.ts has made. */
  probes = 0;
  #servesInTerm: number | null = null;
  /** How many leaders served, and when the last one's process ended; for coverage. */
  readonly leaders = { won: 0, endedMs: Number.NEGATIVE_INFINITY, proposedEnds: 0 };
  readonly #equips: ((node: SimNode) => void)[] = [];

  constructor(seed: number, overrides: Partial<Drawn> = {}, nodes = 3) {
    super(seed, overrides);
    const { network } = this;
    network.aheadOf = host => this.nodes.find(({ name }) => name === host)?.aheadMs ?? 0;
    const { linkBytesEachMs } = this.drawn;
    if (linkBytesEachMs > 0)
      network.usualBytesEachMs = (from, to) =>
        this.names.includes(from) && this.names.includes(to) ? linkBytesEachMs : null;
    const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
    this.truth = new Truth(this.settings.stateLimits, () => this.nowMs);
    this.consensus = new Consensus(this.truth);
    this.membership = new Membership(this.truth, this.consensus, names);
    this.consensus.onConfiguration = placed => this.membership.entered(placed);
    this.messageFaultsHost = {
      loop: this.loop,
      random: randomStream(seed, "disorder"),
      disorder: (from, to) => this.messageFaults.get(`${from}>${to}`) ?? null,
      sent: payload => this.consensus.sent(payload),
      count: what => this.truth.count(`message ${what}`),
    };
    this.nodes = names.map(name => this.#made(new SimNode(this, name, names)));
    this.truth.onNote = what => this.note(what);
  }

  get names(): readonly string[] {
    return this.nodes.map(({ name }) => name);
  }

  /** The names under which clients try to reach nodes. */
  get namesTried(): readonly string[] {
    return [...new Set([...this.names, ...this.spareNames])];
  }

  /** The members by the committed configuration. */
  get members(): readonly SimNode[] {
    return this.nodes.filter(node => this.membership.isMember(node));
  }

  /** Running nodes that were removed and can reach a running member, which can tell them. */
  get untold(): readonly SimNode[] {
    const running = this.members.filter(({ isUp }) => isUp).map(({ memberId }) => memberId);
    return this.nodes.filter(({ isUp, memberId, log }) => {
      const known = log?.members() ?? [];
      return (
        isUp && this.membership.wasRemoved(memberId) && known.some(({ id }) => running.includes(id))
      );
    });
  }

  /** Raises the limits of all nodes, without the restart that would also free a stuck node. */
  raiseLimits(): void {
    this.truth.ordinaryFromIndex = this.truth.index + 1;
    raiseApiLimits(this.settings);
    this.equip(node => node.raiseLimits());
  }

  /** Adds a node that is empty and down. */
  newcomer(name: string): SimNode {
    const node = this.#made(new SimNode(this, name, []));
    this.nodes.push(node);
    for (const equip of this.#equips) equip(node);
    return node;
  }

  /** For all nodes, including later ones. */
  equip(each: (node: SimNode) => void): void {
    this.#equips.push(each);
    for (const node of this.nodes) each(node);
  }

  #made(node: SimNode): SimNode {
    this.timeDisk(node.disk);
    return node;
  }

  override note(what: string): void {
    if (what.includes("discarded a torn batch")) sometimes("torn tail truncated at recovery");
    if (what.includes("peer protocol")) sometimes("a later version was refused");
    super.note(what);
  }

  digest(): string {
    return this.digestWith(`${this.truth.index} ${this.truth.machine.hash()}`);
  }

  leadership(name: string, { term, leader, serving }: Leadership): void {
    this.note(`${name} sees term ${term} leader ${String(leader)}${serving ? " and serves" : ""}`);
    const served = this.#servesInTerm;
    if (this.isStill && served !== null && term > served)
      this.truth.fail(
        `term ${term} began without a fault while the leader of ${served} served`,
        "bound",
      );
    if (serving) this.#servesInTerm = term;
  }

  node(name: string): SimNode {
    const node = this.nodes.find(one => one.name === name);
    if (node === undefined) throw new Error(`there is no ${name}`);
    return node;
  }

  describe(): string {
    return this.nodes.map(node => node.describe()).join("\n");
  }
}
