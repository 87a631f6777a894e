/** Loses the cluster, and recovers it from a backup or from a survivor as the manual describes. */
import { restoreEntry } from "../../../src/server/offline/restore-entry.js";
import { sometimes } from "../coverage.js";
import { waysBetween } from "../network.js";
import { type Backup, load, restoredState, takeBackup } from "./backup.js";
import { oneOf } from "./choice.js";
import { Era } from "./era.js";
import type { Machine } from "./machine.js";
import type { Mishaps } from "./mishaps.js";
import { Operator } from "./operator.js";
import { MAX_TTL_MS, type Recovery } from "./plan.js";
import { MACHINES, type Site } from "./site.js";

/** The quiet time without `--quiet-time`. */
const DEFAULT_QUIET_MS = 60_000;
/** Every response of the lost cluster arrives within this time, before the next cluster starts. */
const MIN_OUTAGE_MS = 100;
/** The longest time between the copy and the loss of the cluster. */
const MAX_COPY_AGE_MS = 4_000;
const STEP_WITHIN_MS = 30_000;

/**
 * A survivor must have a state, and must know of members that it can remove even after its crash.
 * The only voter may lose an uncommitted addition, and `--force-new-cluster` then has no effect.
 */
function canBeForced({ log, replica }: Machine): boolean {
  if (replica === null || log === null) return false;
  const { appliedIndex, commitIndex, lastIndex, nodeId } = log.status();
  const members = log.members();
  const isDurable =
    commitIndex === lastIndex || members.some(({ role, id }) => role === "voter" && id !== nodeId);
  return appliedIndex > 0 && members.length > 1 && isDurable;
}

export class Disasters {
  readonly #site: Site;
  readonly #mishaps: Mishaps;
  readonly #onCopied: () => void;
  #backup: Backup | null = null;
  #standby: Machine | null = null;
  #lostMs = 0;
  operator: Operator;

  /** `onCopied` is called once, when the changes begin that the first disaster will lose. */
  constructor(site: Site, mishaps: Mishaps, onCopied: () => void) {
    this.#site = site;
    this.#mishaps = mishaps;
    this.#onCopied = onCopied;
    this.operator = new Operator(site);
  }

  /** Starts the first cluster, which has three voters and may have a standby. */
  async startCluster(): Promise<void> {
    const site = this.#site;
    const voters = MACHINES.slice(0, 3);
    for (const machine of site.machines.slice(0, 3)) {
      machine.install(voters, false);
      // Only the first process is a stand-in, so every recovery runs the current release.
      machine.isOld = site.plan.format === "previous";
      machine.start();
      machine.isOld = false;
    }
    await site.mustCome("a first leader", STEP_WITHIN_MS, () => site.leader !== undefined);
    if (site.plan.first !== "standby") return;
    this.#standby = site.machines[3] as Machine;
    this.operator.begin(this.operator.add(this.#standby, "standby"));
    await site.mustCome("a standby", STEP_WITHIN_MS, () => this.operator.isDone);
  }

  async strike(recovery: Recovery): Promise<void> {
    const site = this.#site;
    const mayForce = recovery === "force" || recovery === "standby";
    const survivors = site.running.filter(canBeForced);
    if (mayForce && survivors.length > 0) {
      const standby = survivors.find(one => recovery === "standby" && one === this.#standby);
      if (standby !== undefined) sometimes("a learner was forced into a new cluster");
      await this.#force(standby ?? oneOf(site.random, survivors));
    } else await this.#restore(recovery === "sameBackup" ? this.#backup : null);
    this.#beginAftercare();
    await site.mustCome("the new cluster serves", STEP_WITHIN_MS, () => site.era.hasBegun);
    this.#mishaps.resume();
  }

  async #restore(given: Backup | null): Promise<void> {
    const site = this.#site;
    if (given !== null) sometimes("a backup was restored twice");
    const backup = given ?? (await takeBackup(site));
    this.#backup = backup;
    await this.#lose(site.random.below(MAX_COPY_AGE_MS));
    const { entry, quietMs } = this.#entry(backup.wallMs, false);
    const state = restoredState(backup, entry);
    const size = oneOf(site.random, [1, 3, 3, 5]);
    const machines = site.machines
      .slice(site.random.below(MACHINES.length - size + 1))
      .slice(0, size);
    const names = machines.map(({ name }) => name);
    const index = load(state).appliedIndex;
    let restoring = size;
    for (const machine of machines) {
      const slices = [state];
      machine.install(names, false);
      const token = `restore ${site.era.number}`;
      machine.restore({ index, next: () => slices.pop() ?? null }, token, () => restoring--);
    }
    await site.mustCome("the restore ends", STEP_WITHIN_MS, () => restoring === 0);
    site.note(`the backup is restored on ${names.join(" ")} with ${quietMs} ms of quiet time`);
    site.count("restores");
    const base = { state, tenants: backup.tenants };
    site.era = Era.restored(site, base, quietMs, load(backup.state).entryFormat);
    for (const machine of machines) machine.start();
    this.operator = new Operator(site);
  }

  async #force(survivor: Machine): Promise<void> {
    const site = this.#site;
    const lagMs = site.random.below(3) === 0 ? 0 : site.random.below(MAX_COPY_AGE_MS);
    site.note(`${survivor.name} is cut off from its peers for the last ${lagMs} ms`);
    const reconnect = site.network.cutOff(waysBetween(survivor.name, MACHINES));
    await this.#lose(lagMs);
    reconnect();
    const { entry, quietMs } = this.#entry(Math.floor(site.loop.wallMs()), true);
    site.note(`${survivor.name} forces a new cluster with ${quietMs} ms of quiet time`);
    site.count("forced clusters");
    site.era = Era.forced(site, entry, quietMs);
    survivor.start(entry);
    this.operator = new Operator(site);
    this.operator.begin(this.operator.growToThree(survivor));
  }

  /** Lets the cluster run for `afterMs`, stops all of its nodes, and waits through the outage. */
  async #lose(afterMs: number): Promise<void> {
    const site = this.#site;
    const { random } = site;
    if (++site.copies === 1) this.#onCopied();
    await site.run(afterMs);
    if (site.nowMs < site.era.precautions.quietUntilMs) sometimes("a disaster in the quiet time");
    site.era.isLost = true;
    this.#mishaps.suspend();
    this.operator.process.end();
    for (const machine of site.running) machine.crash(random.below(2) === 0);
    this.#lostMs = site.nowMs;
    if (site.plan.quiet === "tooShort") site.beliefs.excusedUntilMs = site.nowMs + MAX_TTL_MS;
    const isShort = site.plan.outage === "short";
    await site.run(MIN_OUTAGE_MS);
    this.#mishaps.strand();
    await site.run(isShort ? random.below(700) : MAX_TTL_MS + random.below(9_000));
  }

  #entry(wallMs: number, isForced: boolean): { entry: Uint8Array; quietMs: number } {
    const { plan, random } = this.#site;
    const quietMs = {
      covers: plan.holder === "late" ? null : MAX_TTL_MS + random.below(1_000),
      shortened: null,
      tooShort: random.below(500),
    }[plan.quiet];
    const options = {
      quietMs,
      wallMs,
      isForced,
      keepsSequences: plan.sequences === "keep",
      // The plans `hold` and `keep` rely on the default.
      holdsSequences: ["jump", "setBack"].includes(plan.sequences) ? false : undefined,
    };
    return { entry: restoreEntry(options), quietMs: quietMs ?? DEFAULT_QUIET_MS };
  }

  #beginAftercare(): void {
    const { operator } = this;
    const { hold, quiet, sequences } = this.#site.plan;
    operator.begin(operator.probeOldLeases());
    if (quiet === "shortened") operator.begin(operator.shortenQuietTime(this.#lostMs + MAX_TTL_MS));
    if (hold === "short" && (sequences === "hold" || sequences === "setBack"))
      operator.begin(operator.setSequences(sequences === "hold"));
  }
}
