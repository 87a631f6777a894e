/** The reference model of job runs: a plain list of claims and outcomes. */

export interface ModelClaim {
  readonly key: string;
  readonly job: string;
  readonly slot: number;
  readonly lease: string;
  readonly onAbandon: "reclaim" | "close";
}

interface Over {
  readonly slot: number;
  readonly outcome: "done" | "failed" | "abandoned";
  readonly key: string;
}

export class SlotModel {
  /** Claims that are held now. */
  claims: ModelClaim[] = [];
  readonly #over = new Map<string, Over[]>();
  readonly #floors = new Map<string, number>();

  constructor(
    readonly perJob: number,
    public wallMs: number,
  ) {}

  /** The result of a claim of this run, without its key. */
  verdict(job: string, slot: number, lateMs: number | undefined, isRetry: boolean): string {
    if (slot < (this.#floors.get(job) ?? 0)) return "SLOT_CLOSED floor";
    const over = this.#of(job).find(one => one.slot === slot);
    if (over !== undefined && !(isRetry && over.outcome !== "done"))
      return `SLOT_CLOSED ${over.outcome}`;
    if (this.claims.some(one => one.job === job && one.slot === slot)) return "SLOT_TAKEN";
    if (lateMs !== undefined && this.wallMs - slot > lateMs) return "SLOT_LATE";
    return "granted";
  }

  claimed(claim: ModelClaim): void {
    const { job, slot } = claim;
    this.#over.set(
      job,
      this.#of(job).filter(one => one.slot !== slot),
    );
    this.claims.push(claim);
  }

  /** The result of reporting an outcome for this claim. */
  finish(claim: ModelClaim, outcome: "done" | "failed" | "unused"): string {
    if (this.#take(claim)) {
      if (outcome !== "unused") this.#close(claim, outcome);
      return "slotFinished";
    }
    const over = this.#of(claim.job).find(one => one.key === claim.key);
    return over === undefined ? "NOT_HELD" : `SLOT_CLOSED ${over.outcome}`;
  }

  /** The claim ended without an outcome. */
  abandon(claim: ModelClaim): boolean {
    if (!this.#take(claim)) return false;
    if (claim.onAbandon === "close") this.#close(claim, "abandoned");
    return true;
  }

  endLease(lease: string): void {
    // In order of their keys, as the state ends them.
    const gone = this.claims.filter(one => one.lease === lease);
    for (const one of gone.toSorted((a, b) => (a.key < b.key ? -1 : 1))) this.abandon(one);
  }

  #take(claim: ModelClaim): boolean {
    const before = this.claims.length;
    this.claims = this.claims.filter(one => one.key !== claim.key);
    return this.claims.length < before;
  }

  #close({ job, slot, key }: ModelClaim, outcome: Over["outcome"]): void {
    const over = [...this.#of(job), { slot, outcome, key }].sort((a, b) => a.slot - b.slot);
    const counted = over.filter(one => one.slot >= (this.#floors.get(job) ?? 0));
    const dropped = counted.length > this.perJob ? counted[0] : undefined;
    if (dropped !== undefined) this.#floors.set(job, dropped.slot + 1);
    // The run that has just ended keeps its outcome, even below the floor.
    const kept = over.filter(one => one !== dropped || one.key === key);
    this.#over.set(job, kept);
  }

  #of(job: string): readonly Over[] {
    return this.#over.get(job) ?? [];
  }
}
