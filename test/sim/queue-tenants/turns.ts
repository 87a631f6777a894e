/**
 * Checks which level and which tenant receives a claim.
 *
 * - A claim takes the highest level, unless its own level has been passed over nine times.
 * - Such a level gets the next claim, both in the queue and among the claims of one tenant.
 * - Between two claims of one tenant in a level, every tenant that waited in that level throughout
 *   receives a claim.
 *
 * A tenant's overdue level can use the tenant's turn in any level, and the model knows only roughly
 * when a rate limit ends. It therefore keeps bounds instead of repeating the product's counts.
 */
import { sometimes } from "../coverage.js";
import type { Fail } from "../truth.js";
import { type Known, LEVELS, type Level, SHARED, shown } from "./backlog.js";

const MAX_PASSED_OVER = 9;

/** The ready items at one moment. Each list is a part of the preceding list. */
export interface Offers {
  readonly ready: readonly Known[];
  /** The items whose tenant may be eligible. */
  readonly possible: readonly Known[];
  readonly eligible: readonly Known[];
}

const levelsOf = (items: readonly Known[], tenant?: string): Level[] =>
  LEVELS.filter(level =>
    items.some(item => item.level === level && item.tenant === (tenant ?? item.tenant)),
  );

/** Bounds on how often each level of a queue or tenant has been passed over. */
class Passes {
  readonly #min = { high: 0, normal: 0, low: 0 };
  readonly #max = { high: 0, normal: 0, low: 0 };

  mayBeOverdue(level: Level): boolean {
    return this.#max[level] >= MAX_PASSED_OVER;
  }

  /** Returns an overdue level that has been passed over more often than `served`. */
  starvedBy(served: Level): Level | undefined {
    const needed = Math.max(MAX_PASSED_OVER, this.#max[served] + 1);
    return LEVELS.find(level => this.#min[level] >= needed);
  }

  /** `served` lists the levels whose turn the claim may have used. */
  count(served: readonly Level[], waiting: readonly Level[], mayWait = waiting): void {
    for (const level of waiting) this.#min[level] += 1;
    for (const level of mayWait) this.#max[level] += 1;
    for (const level of served) {
      this.#min[level] = 0;
      if (served.length === 1) this.#max[level] = 0;
    }
  }

  keepOnly(waiting: readonly Level[]): void {
    for (const level of LEVELS) if (!waiting.includes(level)) this.#min[level] = 0;
  }
}

export class Turns {
  readonly #fail: Fail;
  readonly #ofQueue = new Passes();
  readonly #ofTenants = new Map<string, Passes>();
  /** For each eligible tenant, the tenants that have received a claim while it has waited. */
  readonly #passedBy: Record<Level, Map<string, Set<string>>> = {
    high: new Map(),
    normal: new Map(),
    low: new Map(),
  };

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  /** `offers` still contains the item. */
  claimed(item: Known, { ready, possible, eligible }: Offers): void {
    const { id, tenant, level } = item;
    const own = this.#ofTenants.get(tenant) ?? new Passes();
    this.#ofTenants.set(tenant, own);
    const starved = own.starvedBy(level);
    if (starved !== undefined) this.#fail(`level ${starved} of tenant ${shown(tenant)} starves`);

    const [ownLevels, waiting] = [levelsOf(ready, tenant), levelsOf(eligible)];
    const turns = own.mayBeOverdue(level) ? ownLevels : [level];
    if (turns.every(turn => this.#ofQueue.starvedBy(turn) !== undefined))
      this.#fail(`level ${this.#ofQueue.starvedBy(level)} of the queue starves`);

    const [highest = level] = waiting;
    const isLower = (one: Level): boolean => LEVELS.indexOf(one) > LEVELS.indexOf(highest);
    if (turns.every(turn => isLower(turn) && !this.#ofQueue.mayBeOverdue(turn)))
      this.#fail(`${level} item ${id} was claimed before a more urgent item`);
    if (isLower(level)) sometimes("an overdue level went first");

    own.count([level], ownLevels);
    this.#ofQueue.count(turns, waiting, levelsOf(possible));
    for (const turn of turns) this.#passedBy[turn].delete(tenant);
    if (turns.length === 1) this.#passOthers(item, eligible);
  }

  /** Forgets the waits that were interrupted. Call it after every change. */
  look({ ready, eligible }: Offers, hasTenants: boolean): void {
    this.#ofQueue.keepOnly(levelsOf(eligible));
    // Without tenants, only the rule of the queue applies.
    for (const [tenant, passes] of this.#ofTenants)
      passes.keepOnly(tenant === SHARED && !hasTenants ? [] : levelsOf(ready, tenant));
    for (const level of LEVELS)
      for (const tenant of this.#passedBy[level].keys())
        if (!levelsOf(eligible, tenant).includes(level)) this.#passedBy[level].delete(tenant);
  }

  #passOthers({ tenant, level }: Known, eligible: readonly Known[]): void {
    const rivals = eligible.filter(one => one.level === level && one.tenant !== tenant);
    for (const other of new Set(rivals.map(one => one.tenant))) {
      const passedBy = this.#passedBy[level].get(other) ?? new Set();
      if (passedBy.has(tenant))
        this.#fail(`tenant ${shown(tenant)} had two turns while tenant ${shown(other)} waited`);
      this.#passedBy[level].set(other, passedBy.add(tenant));
      sometimes("a tenant waited for its turn");
    }
  }
}
