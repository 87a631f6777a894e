/** One disaster run. Programs keep running while their cluster is lost and recovered. */
import { LONGEST_WAIT_MS } from "../../../clients/typescript/core/connection/policy.js";
import { randomStream } from "../../../src/base/random.js";
import { listLocks } from "../../../src/state/index.js";
import type { Simulation } from "../verdict.js";
import { Disasters } from "./disasters.js";
import { invoicer, seeder } from "./invoice-program.js";
import { playLateHolder } from "./late-holder.js";
import { candidate, locker, observer } from "./lock-programs.js";
import { playLongHold } from "./long-hold.js";
import { Mishaps } from "./mishaps.js";
import { PartitionWorkers } from "./partition-programs.js";
import { type DisasterPlan, drawDisaster, formatDisaster, MAX_TTL_MS } from "./plan.js";
import { Program } from "./program.js";
import { QueuePrograms } from "./queue-programs.js";
import { Site } from "./site.js";
import { tenantProgram } from "./tenant-program.js";
import { etcdHolder, httpHolder, mutexHolder, pollingHolder } from "./thin-holders.js";

const BELIEFS_EVERY_MS = 20;
/**
 * The limit for each step of a recovery. A leader change restarts every TTL, and can repeat up to
 * 5 s of the quiet time.
 */
const WITHIN_MS = 30_000;
/** If a host accepts a handshake and vanishes, the client dials it again only after a minute. */
const PROGRAMS_WITHIN_MS = WITHIN_MS + LONGEST_WAIT_MS;

export function disasterOf(seed: number, wanted: Partial<DisasterPlan>): Simulation {
  const site = new Site(seed, drawDisaster(randomStream(seed, "disaster"), wanted));
  return {
    world: site,
    play() {
      site.note(`disaster: ${formatDisaster(site.plan)}`);
      if (site.plan.holder === "late") return playLateHolder(site);
      return site.plan.hold === "long" ? playLongHold(site) : new DisasterRun(site).whole();
    },
    finish(violation) {
      const digest = site.digestWith(violation?.what ?? site.era.machine.hash());
      return { digest, counts: site.counts, violation };
    },
  };
}

class DisasterRun {
  readonly #site: Site;
  readonly #mishaps: Mishaps;
  readonly #disasters: Disasters;
  readonly #partitions = new PartitionWorkers();
  readonly #programs: Program[] = [];

  constructor(site: Site) {
    this.#site = site;
    this.#mishaps = new Mishaps(site);
    this.#disasters = new Disasters(site, this.#mishaps, () => {
      if (site.random.below(2) === 0) this.#partitions.changeCount();
    });
  }

  async whole(): Promise<void> {
    const site = this.#site;
    const { first, second } = site.plan;
    await this.#disasters.startCluster();
    this.#startPrograms();
    this.#watchBeliefs();
    await site.run(500 + site.random.below(3_000));
    await this.#disasters.strike(first);
    if (second !== "none") {
      await site.run(site.random.below(2 * MAX_TTL_MS));
      await this.#disasters.strike(second);
    }
    await this.#expectRecovery();
    await this.#expectNothingLeft();
  }

  #startPrograms(): void {
    const queue = new QueuePrograms();
    const pausable = [
      ...this.#start("locker", 2, locker),
      ...this.#start("candidate", 2, candidate),
      ...this.#start("observer", 1, observer),
      ...this.#start("partitions", 2, this.#partitions.program),
      ...this.#start("worker", 2, queue.worker),
    ];
    // These programs attribute each response to the current cluster, or store it immediately.
    this.#start("producer", 1, queue.producer);
    this.#start("http", 1, httpHolder);
    this.#start("etcd", 1, etcdHolder);
    // On the previous format, nothing keeps Go's mutex out during the quiet time.
    if (this.#site.plan.format === "newest") this.#start("mutex", 1, mutexHolder);
    this.#start("poller", 1, pollingHolder);
    this.#start("invoicer", 2, invoicer);
    this.#start("seeder", 1, seeder);
    if (this.#site.plan.tenants === "on") this.#start("tenants", 2, tenantProgram);
    this.#mishaps.disturb(this.#programs, pausable);
  }

  #start(kind: string, copies: number, main: (me: Program) => Promise<void>): Program[] {
    return Array.from({ length: copies }, (_, at) => {
      const me = new Program(this.#site, `${kind}${at + 1}`);
      this.#programs.push(me);
      this.#site.spawn(
        main(me).then(() => {
          me.isDone = true;
        }),
      );
      return me;
    });
  }

  #watchBeliefs(): void {
    const site = this.#site;
    site.loop.after(BELIEFS_EVERY_MS, () => {
      site.beliefs.check();
      this.#watchBeliefs();
    });
  }

  /** Every program must work again, and nothing of the lost cluster may remain. */
  async #expectRecovery(): Promise<void> {
    const site = this.#site;
    const { precautions } = site.era;
    await site.run(MAX_TTL_MS);
    this.#mishaps.end();
    await site.mustCome("the faults end", WITHIN_MS, () => this.#mishaps.areRepaired);
    const oldLeases = (): string => [...precautions.oldLeases].join(" ");
    await site.mustCome("old leases end", WITHIN_MS, () => oldLeases() === "", oldLeases);
    await site.mustCome("the operator finishes", WITHIN_MS, () => this.#disasters.operator.isDone);
    await site.mustCome("a lock is granted", WITHIN_MS, () => precautions.firstGrantMs !== null);
    const sinceMs = site.nowMs;
    const isIdle = (one: Program): boolean => one.progressedMs <= sinceMs;
    await this.#expectNo("every program resumes", isIdle);
    await site.mustCome("every partition runs", WITHIN_MS, () => this.#partitions.isComplete);
  }

  /** The clients stay open, so a lock that a client has forgotten would remain. */
  async #expectNothingLeft(): Promise<void> {
    const site = this.#site;
    const { era } = site;
    site.isOver = true;
    await this.#expectNo("every program finishes", ({ isDone }) => !isDone);
    const isFree = (): boolean => era.machine.counters().entries === 0;
    await site.mustCome("all locks are free", WITHIN_MS, isFree, () => this.#locks());
    const isCaughtUp = (): boolean => site.running.every(one => one.isAt(era.machine.appliedIndex));
    await site.mustCome("all nodes catch up", WITHIN_MS, isCaughtUp);
    for (const { name, replica } of site.running)
      if (replica !== null) era.compare(name, replica.hash());
  }

  #expectNo(what: string, isLate: (one: Program) => boolean): Promise<void> {
    const programs = this.#programs;
    const late = (): string =>
      `${programs.filter(isLate).map(({ name }) => name)}; ${this.#locks()}`;
    return this.#site.mustCome(what, PROGRAMS_WITHIN_MS, () => !programs.some(isLate), late);
  }

  #locks(): string {
    const { queues } = listLocks(this.#site.era.machine.state, "", "", 100);
    return `locks: ${queues.map(({ name }) => name).join(" ")}`;
  }
}
