/**
 * One seed from its draw to its verdict. In the safety phase, clients work while faults strike. In
 * the liveness phase, a majority is healed and all work must finish. Finally all faults are
 * repaired, and no wait, lease or proposal may remain.
 */

import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { Report } from "../checker/core/index.js";
import { Adversary } from "./adversary.js";
import { SimClient } from "./client.js";
import { SimCluster } from "./cluster.js";
import { sometimes, takeHits } from "./coverage.js";
import { FILLED_STATE_BYTES, PLAIN, type SlowPart } from "./defaults.js";
import { disasterOf } from "./disaster/run.js";
import { Faults } from "./faults.js";
import { scenarioOf } from "./fixed/run.js";
import { fleetOf } from "./fleet/run.js";
import { contradictionOf, Recorder } from "./history.js";
import { variesLeaderSettings, varyLeaderSettings } from "./leader-settings.js";
import { leaksOf } from "./leaks.js";
import type { SimNode } from "./node.js";
import { Operator } from "./operator.js";
import { ORDINARY } from "./ordinary-limits.js";
import { expectPromptWrites, forgetJobs, writeThrough } from "./probes.js";
import { Resources } from "./resource.js";
import type { Overrides } from "./script.js";
import { type ClientPlan, pausesItself, shareClients } from "./shared-clients.js";
import { SLOW_TTL_MS, slowPartsOf, slowSettings } from "./slow.js";
import { Violation } from "./truth.js";
import { Upgrader } from "./upgrader.js";
import { ValueSizes } from "./value-sizes.js";
import {
  type Broken,
  brokenBy,
  contextOf,
  type Simulation,
  type Verdict,
  verdictOf,
} from "./verdict.js";
import { WallClocks } from "./wall-clocks.js";
import type { Work } from "./work.js";
import { clientsOf, fillsHistory, fillsState, hasUsers, padsValues } from "./workloads.js";

/** One cluster in this many begins with a single node, unless a plan is set, which needs three. */
const SINGLE_ONE_IN = 16;

function beginsAlone(seed: number, { single, plan }: Overrides, isSlow: boolean): boolean {
  if (single !== undefined) return single;
  return !isSlow && plan === undefined && randomStream(seed, "size").below(SINGLE_ONE_IN) === 0;
}

/** One seed in this many has no faults: there tight bounds apply. */
const CALM_ONE_IN = 12;
/** The same for slow runs, which must work without faults too. */
const SLOW_CALM_ONE_IN = 2;
/** The average time between two crashes of holders. */
const HOLDER_DIES_MS = 1_500;
/** The delay before a crashed client is replaced: in a slow run its calls may arrive late. */
const SLOW_REBIRTH_MS = 4_000;
const BELIEFS_EVERY_MS = 7;
/** After so many looks at beliefs there is one at the nodes' views of the members. */
const BELIEFS_FOR_MEMBERS = 4;
/** A cluster without faults has its first leader by this time. */
const STARTED_MS = 3_000;
/**
 * The deadline of the liveness phase. It is twice the longest legitimate wait, in which a
 * client avoids a host for a minute after that host has vanished during a handshake.
 */
const DEADLINE_MS = 120_000;
/** The deadline of each final check. A lease lasts up to 10 s, and a pending sync up to 13 s. */
const CLEAN_MS = 45_000;
const LOOK_MS = 10;
const DIAGNOSIS_MS = 400;

/** A client's position, taken by one process after the other. */
interface Slot extends ClientPlan {
  life: number;
  current: { readonly me: SimClient; done: boolean } | null;
}

export interface RunOptions {
  readonly overrides?: Overrides;
  /** Ends the run early, at this simulated time: what is only checked at the end is not checked. */
  readonly untilMs?: number | undefined;
  /** Receives every event as it happens. */
  readonly onNote?: (atMs: number, what: string) => void;
  /** Receives the checker's report, also if the run failed for another reason. */
  readonly onHistory?: (report: Report) => void;
}

/** Runs a seed and returns its verdict. */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<Verdict> {
  takeHits();
  const { fleet, disaster, scenario } = options.overrides ?? {};
  if (fleet !== undefined) return verdictOf(fleetOf(seed, fleet), options);
  if (disaster !== undefined) return verdictOf(disasterOf(seed, disaster), options);
  if (scenario !== undefined) return verdictOf(scenarioOf(seed, scenario), options);
  const run = new Run(seed, options);
  const verdict = await verdictOf(run, options);
  options.onHistory?.(run.report());
  return verdict;
}

class Run implements Simulation {
  readonly cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #slots: Slot[] = [];
  readonly #counts: Record<string, number> = {};
  readonly #work: Work;
  readonly #faults: Faults;
  readonly #adversary: Adversary;
  readonly #wallClocks = new WallClocks();
  readonly #operator: Operator;
  readonly #upgrader: Upgrader;
  readonly #overrides: Overrides;
  readonly #slow: readonly SlowPart[];
  #report: Report | null = null;
  #over = false;
  #isClosing = false;
  #number = 0;

  constructor(seed: number, { overrides = {}, onNote }: RunOptions) {
    this.#overrides = overrides;
    this.#slow = slowPartsOf(seed, overrides);
    const isSlow = this.#slow.length > 0;
    const calmOneIn = isSlow ? SLOW_CALM_ONE_IN : CALM_ONE_IN;
    const isCalm = overrides.calm ?? randomStream(seed, "calm").below(calmOneIn) === 0;
    const drawn = { ...(isCalm ? ORDINARY : {}), ...slowSettings(seed, this.#slow) };
    const small = fillsHistory(seed, overrides) ? { maxStateBytes: 24_000 } : {};
    const filled = fillsState(seed, overrides) ? { maxStateBytes: FILLED_STATE_BYTES } : {};
    const settings = { ...drawn, ...filled, ...small, ...overrides.settings };
    const isSingle = beginsAlone(seed, overrides, isSlow);
    this.cluster = new SimCluster(seed, settings, isSingle ? 1 : undefined);
    this.cluster.hasUsers = hasUsers(seed, overrides);
    this.cluster.truth.isCalm = isCalm;
    this.cluster.truth.isSlow = isSlow;
    this.cluster.truth.hasSlowLinks = this.#slow.includes("links");
    if (padsValues(seed, this.#slow, overrides))
      this.cluster.sizes = new ValueSizes(seed, () => this.cluster.nowMs);
    if (isSlow) this.cluster.note(`slow for the whole run: ${this.#slow.join(" ")}`);
    this.cluster.onNote = onNote ?? null;
    this.cluster.truth.comparesStates = overrides.comparesStates ?? true;
    if (variesLeaderSettings(this.cluster, overrides)) varyLeaderSettings(this.cluster);
    this.#random = randomStream(seed, "run");
    this.#work = {
      isOver: () => this.#over,
      resources: new Resources(),
      forgets:
        this.cluster.drawn.maxStateBytes !== PLAIN.maxStateBytes ||
        this.cluster.drawn.requestWindowPerClient !== PLAIN.requestWindowPerClient,
      hasUsers: this.cluster.hasUsers,
      history: new Recorder(() => this.cluster.nowMs),
      nextNumber: () => ++this.#number,
      count: what => this.#count(what),
    };
    const sufferer = {
      hosts: () => this.#slots.map(({ name }) => name),
      clients: () => this.#slots.flatMap(({ current }) => current?.me ?? []),
      killClient: (client: SimClient) => this.#kill(client),
    };
    this.#faults = new Faults(this.cluster, sufferer, overrides);
    this.#adversary = new Adversary(this.cluster, isSingle || isSlow ? "none" : overrides.plan);
    const harms = (): boolean => !this.cluster.truth.isCalm;
    const operates = overrides.operator ?? (isSlow ? false : undefined);
    this.#operator = new Operator(this.cluster, this.#adversary.plan, harms, operates);
    this.#upgrader = new Upgrader(this.cluster, overrides.upgrade);
  }

  get world(): SimCluster {
    return this.cluster;
  }

  async play(): Promise<void> {
    await this.#safetyPhase();
    await this.#livenessPhase();
    await this.#repairAll();
    await this.#nothingLeft();
    await this.#finalize();
    if (this.cluster.nodes.length === 1) sometimes("a cluster of one");
  }

  async #safetyPhase(): Promise<void> {
    const { cluster } = this;
    for (const node of cluster.nodes) node.start();
    const { workMs, faultsAfterMs } = this.#overrides;
    const drawn = clientsOf(cluster.seed, this.#random, this.#slow, this.#overrides);
    const clients = shareClients(cluster.seed, drawn, this.#overrides, what => cluster.note(what));
    for (const client of clients) this.#slots.push({ ...client, life: 0, current: null });
    for (const slot of this.#slots) this.#begin(slot);
    this.#watchBeliefs();
    const drawnAfterMs = this.#random.below(2_000);
    // This draw is not used any more; without it, all later draws would change.
    this.#random.below(CALM_ONE_IN);
    cluster.isStill = cluster.truth.isCalm && !this.#operator.isOn;
    if (cluster.isStill)
      cluster.loop.after(STARTED_MS, () => expectPromptWrites(cluster, () => this.#over));
    if (!cluster.truth.isCalm)
      cluster.loop.after(faultsAfterMs ?? drawnAfterMs, () => {
        this.#faults.start();
        this.#adversary.start();
      });
    if (this.#slow.length > 0) this.#killHolders();
    this.#operator.start();
    // Restarts would break the tight bounds, and the steps of a scenario.
    const isScripted = this.#adversary.plan !== null || this.#overrides.blind === false;
    this.#upgrader.start(!cluster.truth.isCalm && !isScripted);
    const drawnWorkMs = 3_000 + this.#random.below(8_000);
    await cluster.run(workMs ?? drawnWorkMs);
    const isNew = cluster.isStill && this.#upgrader.upgrade === "none";
    if (isNew && cluster.nowMs >= STARTED_MS && !cluster.format.isNewest)
      cluster.truth.fail("a new cluster has not opened the newest format", "bound");
  }

  async #livenessPhase(): Promise<void> {
    const { cluster } = this;
    const { unhealed } = this.#faults;
    this.#over = true;
    this.#operator.finish();
    this.#upgrader.finish();
    cluster.raiseLimits();
    this.#adversary.heal();
    this.#faults.healMajority();
    if (cluster.membership.voters.some(name => unhealed.has(name)))
      sometimes("a voter stayed faulty");
    const healedVoters = (): readonly SimNode[] =>
      cluster.members.filter(
        ({ name }) => !unhealed.has(name) && cluster.membership.voters.includes(name),
      );
    const unserved = writeThrough(cluster, healedVoters);
    await this.#mustCome("all work finishes", DEADLINE_MS, () => {
      const working = this.#working();
      if (working.length > 0) return working;
      const [healed, missing] = [healedVoters(), unserved()];
      // An unhealed leader may be cut off from some of the majority, and still keep leading.
      const isEnough = missing.length < healed.length && !healed.some(({ serves }) => serves);
      return isEnough ? [] : missing;
    });
  }

  #working(): readonly string[] {
    const clients = this.#slots.flatMap(({ current }) =>
      current?.done === false ? current.me : [],
    );
    const names = clients.map(({ name, waitsFor }) => `${name} ${waitsFor}`.trim());
    return this.#operator.isDone ? names : [...names, "the operator"];
  }

  async #repairAll(): Promise<void> {
    const { cluster } = this;
    const namesOf = (nodes: readonly SimNode[]): string[] => nodes.map(({ name }) => name);
    const stopping = () => namesOf(cluster.nodes.filter(node => node.isUp && node.stopping));
    const allServe = () =>
      this.#mustCome(
        "every member serves",
        DEADLINE_MS,
        writeThrough(cluster, () => cluster.members),
      );
    this.#faults.healAll();
    await this.#mustCome("graceful shutdowns finish", CLEAN_MS, stopping);
    await allServe();
    if (this.#operator.isOn) {
      this.#operator.changeOnceMore();
      await this.#mustCome("the operator's last change", DEADLINE_MS, () => this.#working());
    }
    await this.#mustCome("all locks and items are free", CLEAN_MS, () => this.#stillTaken());
    await this.#closeAll();
    const changing = () => (cluster.membership.isSettled ? [] : ["a configuration"]);
    await this.#mustCome("changes of members end", CLEAN_MS, changing);
    await this.#mustCome("removed members are notified", CLEAN_MS, () => namesOf(cluster.untold));
    this.#operator.retire();
    cluster.membership.finish();
    if (this.#operator.isOn) await allServe();
    forgetJobs(cluster);
    await this.#mustCome("all jobs are forgotten", CLEAN_MS, () => cluster.truth.jobs.names);
  }

  #watchBeliefs(look = 1): void {
    this.cluster.loop.after(BELIEFS_EVERY_MS, () => {
      this.cluster.truth.checkBeliefs();
      this.#wallClocks.check(this.cluster);
      for (const node of this.cluster.nodes) node.checkLimiter();
      if (look % BELIEFS_FOR_MEMBERS === 0)
        for (const node of this.cluster.nodes) this.cluster.membership.compare(node);
      if (!this.#isClosing) this.#watchBeliefs(look + 1);
    });
  }

  /**
   * In slow runs also without other faults: the locks of dead holders must be granted to others in
   * time.
   */
  #killHolders(): void {
    this.cluster.loop.after(HOLDER_DIES_MS + this.#random.below(HOLDER_DIES_MS), () => {
      if (this.#over) return;
      const holders = this.#slots.flatMap(({ current }) => current?.me ?? []);
      const holder = holders.find(me => me.name.startsWith("locker") && me.holds);
      if (holder !== undefined) this.#kill(holder);
      this.#killHolders();
    });
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }

  #begin(slot: Slot): void {
    const leastMs = this.#slow.length > 0 ? SLOW_TTL_MS : 1_000;
    const ttlMs = leastMs + this.#random.below(3) * 1_000;
    const me = new SimClient(this.cluster, slot.name, ++slot.life, { ttlMs });
    const current = { me, done: false };
    slot.current = current;
    if (!pausesItself(slot)) this.cluster.truth.leases.keeps(slot.name);
    const count = (what: string): void => {
      this.#count(what);
      if (me.process.isAlive) this.cluster.note(`${me.name} ${what}`);
    };
    Promise.all(slot.workloads.map(workload => workload(me, { ...this.#work, count }))).then(
      () => {
        current.done = true;
      },
      error => {
        // Errors in a workload of a dead client do not matter.
        if (me.process.isAlive) this.cluster.failure ??= error;
      },
    );
  }

  #kill(me: SimClient): void {
    const slot = this.#slots.find(({ current }) => current?.me === me);
    if (slot === undefined) return;
    this.cluster.note(`kill ${me.name}`);
    this.#work.history.dies(me);
    me.die();
    slot.current = null;
    this.cluster.truth.leases.died(me.name);
    const leastMs = this.#slow.length > 0 ? SLOW_REBIRTH_MS : 1;
    this.cluster.loop.after(leastMs + this.#random.below(2_000), () => {
      if (!this.#over) this.#begin(slot);
    });
  }

  /** The clients are still open, so a grant that never reached its client would remain. */
  #stillTaken(): readonly string[] {
    const { machine, items, tenants } = this.cluster.truth;
    const taken = machine.counters().entries + items.claimed + tenants.backlog.claimed.length;
    return taken === 0 ? [] : [`${taken} requests and claims`];
  }

  async #closeAll(): Promise<void> {
    this.#isClosing = true;
    const open = new Set(this.#slots.flatMap(({ current }) => current?.me ?? []));
    for (const me of open) {
      this.cluster.truth.leases.letsGo(me.name);
      void me.client.close().then(() => open.delete(me));
    }
    await this.#mustCome("all clients close", CLEAN_MS, () => [...open].map(({ name }) => name));
  }

  /** All leases end, all queues become empty, no node has pending work, and all nodes agree. */
  async #nothingLeft(): Promise<void> {
    const { cluster } = this;
    const { truth } = cluster;
    const leftAt = (node: SimNode): string[] => {
      if (node.log?.status().appliedIndex !== truth.index) return [`${node.name} lags`];
      const counters = node.counters();
      return ["proposals_pending", "waits", "watches", "lease_timers", "leases_attached"]
        .filter(name => counters[name] !== 0)
        .map(name => `${node.name} ${name} ${String(counters[name])}`);
    };
    await this.#mustCome("nothing is left", CLEAN_MS, () => {
      const { entries, leases } = truth.machine.counters();
      if (entries + leases > 0) return [`${entries} entries and ${leases} leases`];
      return cluster.members.flatMap(leftAt);
    });
    for (const node of cluster.members) node.compare();
    await this.#mustCome("nothing leaks", CLEAN_MS, () => leaksOf(cluster));
    // A diagnosis compares the members' fingerprints, and the nodes check their own warnings.
    for (const { process, replica } of cluster.members)
      process.enter(() => replica?.coordinator.whenReadable(() => replica.coordinator.findings()));
    await cluster.run(DIAGNOSIS_MS);
  }

  /** Comes last, because the restarts of an upgrade would hide a leak or a stuck node. */
  async #finalize(): Promise<void> {
    const { cluster } = this;
    if (cluster.format.isNewest) return;
    await this.#mustCome("the upgrade is finalized", CLEAN_MS, this.#upgrader.complete());
    for (const node of cluster.members) node.compare();
  }

  /** Runs until `missing` returns an empty list. */
  async #mustCome(what: string, withinMs: number, missing: () => readonly string[]): Promise<void> {
    const { cluster } = this;
    const endMs = cluster.nowMs + withinMs;
    while (missing().length > 0) {
      if (cluster.nowMs >= endMs) {
        const why = `${missing().join(", ")}; queued: ${cluster.truth.locks.describe()}`;
        cluster.truth.fail(`never came: ${what} (${why})`, "liveness");
      }
      await cluster.run(LOOK_MS);
    }
  }

  /** Checks whether the clients' history is linearizable. */
  report(): Report {
    const { history } = this.#work;
    this.#report ??= history.judge(this.cluster.truth.clocksLieFromMs);
    return this.#report;
  }

  /** The checks of safety that need the whole run. */
  #judged(): Broken | null {
    const { resources } = this.#work;
    const { isCalm, isSlow } = this.cluster.truth;
    const broken = (what: string): Broken => brokenBy(new Violation(what), contextOf(this.cluster));
    if (resources.lostUpdates("fenced") > 0)
      return broken("the resource that checks tokens lost an update");
    if (resources.lostUpdates("unfenced") > 0) {
      sometimes("update lost without a token");
      if (isCalm && !isSlow) return broken("an update was lost while all was calm");
    }
    const { keys } = this.report();
    this.#counts["calls in histories"] = this.#work.history.length;
    this.#counts["histories judged"] = keys.length;
    this.#counts["histories unknown"] = keys.filter(one => one.verdict === "unknown").length;
    const found = contradictionOf(this.report());
    if (found === null) return null;
    return brokenBy(new Violation(found.what), `${found.details}\n${contextOf(this.cluster)}`);
  }

  finish(stopped: Broken | null): Pick<Verdict, "digest" | "counts" | "violation"> {
    const { cluster } = this;
    // A stalled run must not hide a violation of safety.
    const isJudged = stopped?.category !== "safety" && cluster.nowMs <= cluster.endsAtMs;
    const violation = (isJudged ? this.#judged() : null) ?? stopped;
    const { plan, strikes } = this.#adversary;
    if (plan !== null) this.#counts[`plan ${plan}`] = strikes;
    for (const [what, times] of this.#operator.counts) this.#counts[`operator ${what}`] = times;
    if (cluster.truth.machine.oldestRevision > 2) sometimes("history compacted");
    for (const [kind, times] of this.#faults.struck) this.#counts[`fault ${kind}`] = times;
    this.#counts["unfenced updates lost"] = this.#work.resources.lostUpdates("unfenced");
    const counts = { ...this.#counts, ...cluster.truth.counts };
    return { digest: cluster.digest(), counts, violation };
  }
}
