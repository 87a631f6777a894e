/**
 * The reference for all checks: a state machine of the simulator's own, which applies each entry
 * when the first node delivers it as committed. Other nodes' logs and state hashes, responses and
 * watches are compared with it.
 *
 * Every node must apply the same entries and reach the same state, also after a restart or a
 * snapshot. Cluster time never goes backwards or runs ahead of real time, and the indexes of queues
 * match their items. A running client never considers a lock or an item held after its grant or
 * claim has ended, and a client that gives up a lock still has its full margin in which to stop.
 */
import { AssertionError } from "../../src/base/assert.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import {
  type Change,
  type ClaimEnd,
  type Command,
  type CommandResult,
  checkQueueInvariants,
  claimedItems,
  type EndReason,
  type Grant,
  inspectLock,
  type LeaseView,
  listLocks,
  type MachineOutput,
  type Move,
  NEED,
  type RequestEnd,
  type StateLimits,
  StateMachine,
} from "../../src/state/index.js";
import { Audit } from "./audit.js";
import { sometimes } from "./coverage.js";
import { DiagnosisModel } from "./diagnosis-model.js";
import { Items } from "./items.js";
import { JobModel } from "./job-model.js";
import { ReportModel } from "./job-reports.js";
import { KeyHistory } from "./key-history.js";
import { isForLatest, LatestModel } from "./latest/model.js";
import { type Conditions, LeaseModel } from "./lease-model.js";
import { LockModel } from "./lock-model.js";
import { raiseStateLimits } from "./ordinary-limits.js";
import { OutputModel } from "./output-model.js";
import { toSkip } from "./poison.js";
import { isForPurges, PurgeModel } from "./purges/model.js";
import { NAME as TENANTS_QUEUE } from "./queue-tenants/backlog.js";
import { isForTenants, TenantModel } from "./queue-tenants/model.js";
import { ClaimTimes } from "./rate-limited-items.js";
import { RetryTurns } from "./retry-turns.js";
import { RunHistory } from "./run-history.js";
import { RunsOfJobs } from "./runs-of-jobs.js";
import { StateSize } from "./state-size.js";

/**
 * What a violation breaks: a guarantee that must hold at every moment ("safety"), the completion of
 * work ("liveness"), or a tight limit on time or size ("bound").
 */
export type Category = "safety" | "liveness" | "bound";

export type Fail = (what: string, category?: Category) => never;

export class Violation extends Error {
  override readonly name = "Violation";
  readonly category: Category;

  constructor(what: string, category: Category = "safety") {
    super(what);
    this.category = category;
  }
}

interface Committed {
  readonly term: number;
  /** The term of the node that applied it first: it was committed in that term or before. */
  readonly committedIn: number;
  readonly payload: Uint8Array;
  /** The work of its commands, as the state counts it. */
  work: number;
}

/** A client that can say, by its own clock, whether it considers a grant held. */
export interface Believer {
  readonly who: string;
  readonly name: string;
  readonly key: string;
  /** null while it is paused and so does nothing. */
  believes(): boolean | null;
}

export class Truth implements MachineOutput, Conditions {
  readonly machine: StateMachine;
  readonly believers = new Set<Believer>();
  /** The workers that hold items with a time limit, by claim token. */
  readonly claimBelievers = new Map<number, Believer>();
  readonly #entries: Committed[] = [];
  readonly #hashes = new Map<number, string>();
  readonly keys: KeyHistory;
  readonly leases: LeaseModel;
  readonly locks: LockModel;
  readonly #runs: RunsOfJobs;
  readonly #runHistory: RunHistory;
  readonly #size: StateSize;
  readonly #output: OutputModel;
  readonly #reports: ReportModel;
  readonly jobs: JobModel;
  readonly items: Items;
  readonly tenants: TenantModel;
  readonly latest: LatestModel;
  readonly #purges: PurgeModel;
  readonly #turns: RetryTurns;
  readonly claimTimes: ClaimTimes;
  readonly #diagnosis: DiagnosisModel;
  readonly #grantsByName = new Map<string, Grant[]>();
  readonly #audit: Audit;
  /** There may be former members that do not know of their removal. */
  someWereRemoved = false;
  /** The history before this revision was compacted. */
  compacted = 0;
  /** The log entry from which the state has ordinary limits. */
  ordinaryFromIndex = Number.POSITIVE_INFINITY;
  /** The run has no faults, so tight bounds apply. */
  isCalm = false;
  /** The environment makes the cluster slow (slow.ts). */
  isSlow = false;
  hasSlowLinks = false;
  /** False: bugs of the state are to be found through the responses to clients. */
  comparesStates = true;
  /** Requests whose wait was reported as ended without a grant: they must never get one. */
  readonly gaveUp = new Set<string>();
  #entriesUntilJudged = 0;
  #expiredFrom = "";
  /** The newest entry of each candidate's value. */
  readonly #campaigns = new Map<string, string>();
  /** Counts events, so that a run that checked nothing is detected. */
  readonly counts: Record<string, number> = {};
  /** From then on nodes' clocks exceeded the permitted drift. */
  clocksLieFromMs = Number.POSITIVE_INFINITY;
  /** Receives all events of leases and locks, as they are applied. */
  onNote: (what: string) => void = () => {};

  constructor(limits: StateLimits, nowMs: () => number) {
    this.machine = new StateMachine(nodeBytes, limits);
    this.#audit = new Audit({
      nowMs: () => (this.clocksLie ? Number.POSITIVE_INFINITY : nowMs()),
      fail: what => this.fail(what),
      presentKey: key => this.locks.presentKey(key),
    });
    const fail: Fail = (what, category) => this.fail(what, category);
    this.keys = new KeyHistory(fail);
    this.leases = new LeaseModel(this, nowMs, fail);
    this.locks = new LockModel(() => this.#audit, this.leases, fail);
    this.#runs = new RunsOfJobs(fail);
    this.#runHistory = new RunHistory(this.machine, fail);
    this.#size = new StateSize(this);
    this.#reports = new ReportModel(this.machine, fail);
    this.#output = new OutputModel(this.machine, fail);
    this.jobs = new JobModel(this.machine, fail);
    this.items = new Items(this.machine, fail);
    this.tenants = new TenantModel(fail);
    this.latest = new LatestModel(this.machine, fail);
    this.#purges = new PurgeModel(this.machine, fail);
    this.#turns = new RetryTurns(this.machine, fail);
    this.claimTimes = new ClaimTimes(fail);
    this.#diagnosis = new DiagnosisModel(this.machine, fail);
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Clients' beliefs are not checked against the log. */
  get clocksLie(): boolean {
    return this.clocksLieFromMs < Number.POSITIVE_INFINITY;
  }

  /** The last index that is known to have been committed in a term before `term`. */
  lastIndexBefore(term: number): number {
    return this.#entries.findLastIndex(entry => entry.committedIn < term) + 1;
  }

  get index(): number {
    return this.#entries.length;
  }

  workAt(index: number): number {
    return this.#entries[index - 1]?.work ?? 0;
  }

  get revision(): number {
    return this.machine.revision;
  }

  fail(what: string, category?: Category): never {
    throw new Violation(what, category);
  }

  /**
   * A node whose term is `committedIn` delivers an entry. The first node to do so defines what the
   * entry is. An older leader's entry may have been committed by a newer one only.
   */
  committed(
    node: string,
    index: number,
    term: number,
    payload: Uint8Array,
    committedIn: number,
  ): void {
    const known = this.#entries[index - 1];
    if (known !== undefined) {
      if (known.term !== term || Buffer.compare(known.payload, payload) !== 0)
        this.fail(`${node} applies another entry at ${index}: term ${term}, not ${known.term}`);
      return;
    }
    if (index !== this.#entries.length + 1)
      this.fail(`${node} applies ${index} before anyone applied ${this.#entries.length + 1}`);
    const last = this.#entries.at(-1);
    if (last !== undefined && last.term > term) this.fail(`term ${term} after ${last.term}`);
    if (last?.term !== term) {
      this.leases.termBegan(term);
      this.jobs.termBegan();
    }
    const entry = { term, committedIn, payload: payload.slice(), work: 0 };
    this.#entries.push(entry);
    this.#audit.entry(index, payload);
    this.#expiredFrom = "";
    if (index === this.ordinaryFromIndex) raiseStateLimits(this.machine);
    this.machine.skip(toSkip(this.machine, index, payload));
    this.machine.apply(index, entry.payload, this);
    if (payload.length > 0) {
      entry.work = this.machine.workOfEntry;
      this.#judgeWaits();
    }
    this.locks.entryOver();
    this.jobs.entryOver();
    // A new leader's empty entry changes nothing, so it cannot drop records either.
    if (payload.length > 0) this.#runHistory.entryOver();
    this.#output.entryOver();
    this.#size.entryOver();
    this.#turns.look();
    this.#checkQueues();
    this.claimTimes.sawTime(this.machine.wallTimeMs);
  }

  #checkQueues(): void {
    const { state, clusterTimeMs } = this.machine;
    const { workQueues } = state;
    const queue = workQueues.get(TENANTS_QUEUE);
    this.tenants.keys.useFormat(this.machine.entryFormat);
    this.tenants.compare(clusterTimeMs, id => (queue && workQueues.item(queue, id)) !== undefined);
    this.tenants.entryOver(clusterTimeMs);
    this.latest.compare();
    this.#purges.look();

    // Larger queues are checked less often, so that the cost of an entry stays constant.
    if (this.index % (1 + (workQueues.items.size >> 2)) !== 0) return;
    try {
      checkQueueInvariants(state);
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      this.fail(`an invariant of queues does not hold at ${this.index}: ${error.message}`);
    }
  }

  /** Running clients that consider this lock or grant held, and whose clocks are reliable. */
  #believes(one: Believer): boolean {
    return !this.clocksLie && one.believes() === true;
  }

  get #term(): number {
    return this.#entries.at(-1)?.term ?? 0;
  }

  /** `node` has this state hash at `index`; all others must have the same. */
  hash(node: string, index: number, hash: string, why: string): void {
    if (!this.comparesStates) return;
    this.count("hashes");
    if (index > this.index) this.fail(`${node} is at ${index}, where nobody was`);
    if (index === this.index && !this.#hashes.has(index))
      this.#hashes.set(index, this.machine.hash());
    const known = this.#hashes.get(index);
    if (known === undefined) this.#hashes.set(index, hash);
    else if (known !== hash) this.fail(`${node}'s state differs at ${index} (${why})`);
  }

  // Events of the machine.

  answer(_boot: number, _number: number, result: CommandResult): void {
    const { command, again } = this.#audit.answered(result);
    this.locks.answered(command, result, again);
    this.#runs.answered(command, result, again);
    this.#runHistory.answered(command);
    this.#size.answered(command, result);
    this.#output.answered(command, result, again);
    this.#reports.answered(command, result, again);
    this.jobs.answered(command, result, again);
    if (isForTenants(command)) this.#answerTenants(command, result, again);
    else if (isForLatest(command)) this.latest.answered(command, result, again);
    else if (isForPurges(command)) this.#purges.answered(command, result, again);
    else this.items.answered(command, result, again);
    this.#turns.answered(result);
    this.claimTimes.answered(this.machine, command, result);
    this.#diagnosis.answered(command, result, again);
    if (command?.kind === "kv.compact" && result.kind === "compacted")
      this.compacted = Math.max(this.compacted, command.revision);
  }

  #answerTenants(command: Command, result: CommandResult, again: boolean): void {
    const { state, clusterTimeMs } = this.machine;
    const claimed = result.kind === "claimed" ? claimedItems(state, result) : [];
    this.tenants.keys.useFormat(state.entryFormat);
    this.tenants.answered(clusterTimeMs, { command, result, again, claimed });
  }

  wrote(change: Change): void {
    const { key, record, prev } = change;
    this.count("writes");
    this.keys.wrote(change);
    if (record !== null) this.#checkGuard(key, record.value);
    if (record !== null && record.request !== null && prev === null)
      this.#standsAnew(record.value, key);
    this.jobs.wrote(change);
    this.locks.wrote(change);
    this.#runs.wrote(change);
    this.#output.wrote(change);
    this.#size.wrote(change);
  }

  /** A candidate's value may be queued again only if its earlier entry ended with its lease. */
  #standsAnew(value: string, key: string): void {
    if (!value.startsWith("campaign:")) return;
    const before = this.#campaigns.get(value);
    this.#campaigns.set(value, key);
    if (before === undefined) return;
    const end = this.keys.last(before);
    if (end?.cause !== "expired" && end?.cause !== "revoked" && end?.cause !== "moved")
      this.fail(`${value} is queued again as ${key}, but ${before} was ${String(end?.cause)}`);
  }

  /** A write that names its grant or claim must have been made while that was valid. */
  #checkGuard(key: string, value: string): void {
    if (key.startsWith("guarded/")) {
      const grant = value.slice(value.lastIndexOf(":") + 1).trimEnd();
      const name = grant.slice(0, grant.lastIndexOf("/"));
      if (!this.locks.holds(grant))
        this.fail(`${value} was written while ${String(this.holder(name))} holds`);
    }
    if (key.startsWith("claimed/") && !this.items.isClaimed(Number(value)))
      this.fail(`${key} was written under claim ${value}, which has ended`);
  }

  leaseGranted(lease: LeaseView): void {
    this.leases.granted(lease);
  }

  leaseLengthened(lease: LeaseView): void {
    this.leases.lengthened(lease);
  }

  leaseEnded(lease: LeaseView, reason: EndReason): void {
    this.#audit.leaseEnded();
    this.items.leaseEnded(lease.id);
    // A private lease is released with its last claim, before the model sees that command.
    if (reason !== "released") {
      this.tenants.keys.useFormat(this.machine.entryFormat);
      this.tenants.leaseEnded(this.machine.clusterTimeMs, lease.id);
      this.latest.leaseEnded(lease.id);
    }
    // A lock below a directory ends with the directory's lease, whatever its own TTL.
    const { command } = this.#audit;
    const isNamed = command?.kind === "lease.expire" && command.leases.includes(lease.id);
    const isBelowDirectory = /^(?:grove|tree\/d)\//.test(lease.belongsTo ?? "");
    this.leases.ended(lease, isBelowDirectory && !isNamed ? "deleted" : reason);
    if (reason === "expired") this.count("expired");
    this.onNote(`lease ${lease.id} ended (${reason})`);
  }

  granted(grant: Grant): void {
    this.locks.granted(grant);
    this.leases.locked(grant.lease, grant.key);
    const owner = this.machine.state.leases.get(grant.lease)?.owner ?? "";
    if (this.gaveUp.has(owner))
      this.fail(`${grant.key} granted to ${owner}, whose wait was reported as over`);
    if (grant.waitedMs > 0) this.count("handOvers");
    if (this.#expiredFrom === grant.name) sometimes("waiter granted by an expiry");
    const known = this.#grantsByName.get(grant.name);
    if (known === undefined) this.#grantsByName.set(grant.name, [grant]);
    else known.push(grant);
    for (const one of this.believers)
      if (one.name === grant.name && !this.locks.holds(one.key) && this.#believes(one))
        this.fail(`${one.who} believes it holds ${one.key} while ${grant.key} is granted`);
    this.onNote(`granted ${grant.key} ${grant.token} on ${grant.lease}`);
  }

  grantEnded(end: RequestEnd): void {
    this.locks.grantEnded(end);
    this.#diagnosis.grantEnded(end);
    if (end.reason === "expired") this.#expiredFrom = end.name;
    this.onNote(`ended ${end.key} (${end.reason})`);
    for (const one of this.believers)
      if (one.key === end.key && this.#believes(one))
        this.fail(`${one.who} believes it holds ${end.key}, which ended (${end.reason})`);
  }

  /** Also between two events of a lock: a client that was paused at the last one may answer now. */
  checkBeliefs(): void {
    for (const one of this.believers)
      if (!this.locks.holds(one.key) && this.#believes(one)) {
        const { who, name, key } = one;
        this.fail(`${who} believes it holds ${key}, and ${String(this.holder(name))} does`);
      }
  }

  waitEnded(end: RequestEnd): void {
    if (end.reason === "expired") sometimes("wait ended with its lease");
    this.locks.waitEnded(end);
  }

  yieldAsked(): void {}

  itemsClaimable(queue: string): void {
    if (queue === TENANTS_QUEUE) this.tenants.announced();
  }

  itemsClaimed(queue: string, _lease: string, token: number): void {
    if (queue === TENANTS_QUEUE && token === 0)
      this.tenants.foundNothing(this.machine.clusterTimeMs);
  }

  claimExecuted(): void {}

  claimEnded({ token, reason }: ClaimEnd): void {
    const one = this.claimBelievers.get(token);
    this.claimBelievers.delete(token);
    if (reason !== "overdue") return;
    if (one !== undefined && this.#believes(one))
      this.fail(`${one.who} believes it holds claim ${token}, whose maxRunMs has passed`);
    this.items.overdue(token);
  }

  backlogChanged(): void {}
  waitersChanged(): void {}
  setChanged(): void {}
  shareChanged(): void {}

  jobChanged(job: string): void {
    this.jobs.changed(job);
  }

  permissionsRevoked(): void {
    this.#entriesUntilJudged = 2;
  }

  /** The entry after the one that took a right has ended the waits that needed it. */
  #judgeWaits(): void {
    const { access } = this.machine;
    if (this.#entriesUntilJudged === 0 || --this.#entriesUntilJudged > 0) return;
    if (access.mode !== "on") return;
    for (const { name } of listLocks(this.machine.state, "of/", "", 1_000).queues)
      for (const { key, lease } of inspectLock(this.machine.state, name, 100).waiters) {
        const user = access.user(this.machine.state.leases.get(lease)?.user ?? 0);
        if (user !== undefined && !access.allows(user, NEED.lock, `${name}/`, `${name}0`))
          this.fail(`${key} waits, and ${user.name} has no right to it`);
      }
  }

  moved(move: Move): void {
    this.locks.moved(move);
    this.onNote(`moved ${move.key} to ${move.newKey}`);
  }

  // Queries of the workloads.

  /** The first holder. */
  holder(name: string): string | null {
    return this.locks.holder(name);
  }

  /** The outcome of a run of a job, if it is over. */
  outcomeOf(run: string): string | undefined {
    return this.#runs.outcomeOf(run);
  }

  holds(key: string): boolean {
    return this.locks.holds(key);
  }

  /** All grants of a name so far, in order. */
  grantsOf(name: string): readonly Grant[] {
    return this.#grantsByName.get(name) ?? [];
  }
}
