/**
 * The simulated cluster: nodes, network, time, the checks and the settings drawn for this seed.
 * Runs the loop until no event is left, and lets the clients' promises run in between.
 */
import { createHash } from "node:crypto";
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { Leadership } from "../../src/log/port/index.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { Consensus } from "./consensus.js";
import { sometimes } from "./coverage.js";
import type { Drawn } from "./defaults.js";
import { Health } from "./health.js";
import { Membership } from "./membership.js";
import type { MessageFaults, MessageFaultsHost } from "./message-faults.js";
import { SimNetwork } from "./network.js";
import { SimNode } from "./node.js";
import { Process } from "./process.js";
import { draw, type Settings, settingsOf } from "./settings.js";
import { Truth } from "./truth.js";

/**
 * Steps in which promises may run between two events: enough for nearly all chains; a longer one
 * continues after the next event. Without the system's event loop, which would cost more than all
 * the rest.
 */
const PROMISE_STEPS = 32;
/** Waiting for one that exists already is quicker than for a value. */
const DONE = Promise.resolve();
export async function drain(): Promise<void> {
  for (let step = 0; step < PROMISE_STEPS; step += 1) await DONE;
}

/** Thrown when a run has reached the time at which it was to end early. */
export const ENOUGH = Symbol("enough");

const MAX_NOTES = 400;
/** A run has tens of thousands; one with this many does not end. */
const MAX_EVENTS = 3_000_000;

export class SimCluster {
  readonly seed: number;
  readonly loop = new VirtualEventLoop();
  readonly network: SimNetwork;
  /** All nodes, members or not; new ones are added at the end. */
  readonly nodes: SimNode[];
  /** Names that new nodes may get; clients try them from the start. */
  spareNames: readonly string[] = [];
  readonly drawn: Drawn;
  readonly settings: Settings;
  readonly truth: Truth;
  readonly consensus: Consensus;
  readonly membership: Membership;
  readonly health: Health;
  /** Faults of messages between peers, by direction. */
  readonly messageFaults = new Map<string, MessageFaults>();
  readonly messageFaultsHost: MessageFaultsHost;
  /** Newest last; printed with a failure. */
  readonly notes: string[] = [];
  readonly random: SeededRandom;
  events = 0;
  /** The run ends early at this time. */
  endsAtMs = Number.POSITIVE_INFINITY;
  /** There are no faults and no membership changes: the first leader must lead to the end. */
  isStill = false;
  /** What operators start members with: commands that have ended one. */
  readonly skipCommands = new Set<string>();
  /** Rights may be enforced: each client shows who it is. */
  hasUsers = false;
  #servesInTerm: number | null = null;
  /** An error within promises of workloads, where nothing would catch it. */
  failure: unknown = null;
  /** How many leaders served, and when the last one's process ended; for coverage. */
  readonly leaders = { won: 0, endedMs: Number.NEGATIVE_INFINITY, proposedEnds: 0 };
  /** Receives every note as it is made. */
  onNote: ((atMs: number, what: string) => void) | null = null;
  /** A fraction of a millisecond; 0 in half of the seeds. */
  readonly #fraction: () => number;
  readonly #syncs: SeededRandom;
  readonly #operations: SeededRandom;
  /** Disk operations other than syncs take no time. */
  readonly #isInstant: boolean;
  readonly #equips: ((node: SimNode) => void)[] = [];
  readonly #digest = createHash("md5");
  #dirty = false;

  constructor(seed: number, overrides: Partial<Drawn> = {}, nodes = 3) {
    this.seed = seed;
    this.random = randomStream(seed, "cluster");
    this.drawn = { ...draw(this.random), ...overrides };
    this.settings = settingsOf(this.drawn);
    const network = new SimNetwork(this.loop, { random: randomStream(seed, "network") });
    const delays = randomStream(seed, "delays");
    const [least, most] = this.settings.delayMs;
    const fractions = randomStream(seed, "fractions");
    // With whole milliseconds everywhere, most events happen at the same time.
    const isWhole = fractions.below(2) === 0;
    this.#fraction = () => (isWhole ? 0 : fractions.below(1_000) / 1_000);
    network.draw = () => least + delays.below(1 + most - Math.min(least, most)) + this.#fraction();
    network.aheadOf = host => this.nodes.find(({ name }) => name === host)?.aheadMs ?? 0;
    const { linkBytesEachMs } = this.drawn;
    if (linkBytesEachMs > 0)
      network.usualBytesEachMs = (from, to) =>
        this.names.includes(from) && this.names.includes(to) ? linkBytesEachMs : null;
    this.network = network;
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
      snapshotSent: to => this.health.snapshotSent(to),
      count: what => this.truth.count(`message ${what}`),
    };
    this.#syncs = randomStream(seed, "syncs");
    this.#operations = randomStream(seed, "operations");
    this.#isInstant = this.#operations.below(2) === 0;
    this.nodes = names.map(name => this.#made(new SimNode(this, name, names)));
    this.health = new Health(this);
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
    const [quickest, slowest] = this.settings.syncMs;
    const span = 1 + slowest - Math.min(quickest, slowest);
    node.disk.usualSyncMs = () => quickest + this.#syncs.below(span) + this.#fraction();
    if (!this.#isInstant)
      node.disk.otherMs = slowMs =>
        this.#operations.below(1 + Math.floor(slowMs ?? slowest)) + this.#fraction();
    return node;
  }

  /**
   * Records an event for the reader of a failing run; two runs of a seed must have the same notes.
   */
  note(what: string): void {
    if (what.includes("discarded a torn batch")) sometimes("torn tail truncated at recovery");
    if (what.includes("peer protocol")) sometimes("a later version was refused");
    const line = `${this.loop.monotonicMs().toFixed(3)} ${what}`;
    this.#digest.update(line);
    this.onNote?.(this.nowMs, what);
    this.notes.push(line);
    if (this.notes.length > 2 * MAX_NOTES) this.notes.splice(0, MAX_NOTES);
  }

  digest(): string {
    this.#digest.update(`${this.events} ${this.truth.index} ${this.truth.machine.hash()}`);
    return this.#digest.digest("hex");
  }

  /** A process of a client. */
  process(name: string, originMs: number, driftPpm: number): Process {
    const { loop } = this;
    return new Process({ loop, name, originMs, driftPpm, onRun: this.runPromises });
  }

  /** Lets promises continue before the next event. */
  readonly runPromises = (): void => {
    this.#dirty = true;
  };

  leadership(name: string, { term, leader, serving }: Leadership): void {
    this.note(`${name} sees term ${term} leader ${String(leader)}${serving ? " and serves" : ""}`);
    const served = this.#servesInTerm;
    if (this.isStill && served !== null && term > served)
      this.truth.fail(`term ${term} began without a fault while the leader of ${served} served`);
    if (serving) this.#servesInTerm = term;
  }

  get nowMs(): number {
    return this.loop.monotonicMs();
  }

  /** Runs all events within `ms`; stops early when `until` holds. Returns whether it does. */
  async run(ms: number, until: () => boolean = () => false): Promise<boolean> {
    const endMs = this.loop.monotonicMs() + ms;
    await this.#settle();
    while (!until()) {
      if (!this.loop.turn(endMs)) {
        this.loop.advance(Math.max(0, endMs - this.loop.monotonicMs()));
        return until();
      }
      this.events += 1;
      if (this.nowMs > this.endsAtMs) throw ENOUGH;
      if (this.events > MAX_EVENTS) this.truth.fail("never came: an end of events");
      if (this.#dirty) await this.#settle();
    }
    return true;
  }

  async #settle(): Promise<void> {
    this.#dirty = false;
    await drain();
    if (this.failure !== null) throw this.failure;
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
