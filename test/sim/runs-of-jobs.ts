/**
 * An independent model of job runs, fed with the effects of the log's entries: one claim at a time,
 * none once the run is over. Jobs with a definition have their own model (job-model.ts).
 */
import type { Change, Command, CommandResult } from "../../src/state/index.js";
import { sometimes } from "./coverage.js";
import { JOB_PREFIX } from "./job-schedules.js";

interface Claimed {
  readonly run: string;
  readonly closes: boolean;
}

export class RunsOfJobs {
  readonly #fail: (what: string) => never;
  /** The outcome of each run that is over. */
  readonly #over = new Map<string, string>();
  /** By key. */
  readonly #claims = new Map<string, Claimed>();
  /** The key of each run's claim. */
  readonly #claimed = new Map<string, string>();

  constructor(fail: (what: string) => never) {
    this.#fail = fail;
  }

  wrote({ key, record, prev }: Change): void {
    const claim = record?.request?.extra.claim ?? null;
    if (claim !== null && prev === null && !claim.job.startsWith(JOB_PREFIX)) {
      const run = runOf(claim);
      const over = this.#over.get(run);
      if (over !== undefined) this.#fail(`${key} claims ${run}, which is over (${over})`);
      const other = this.#claimed.get(run);
      if (other !== undefined) this.#fail(`${key} claims ${run}, which ${other} has`);
      this.#claims.set(key, { run, closes: claim.onAbandon === "close" });
      this.#claimed.set(run, key);
    }
    if (record !== null) return;
    const claimed = this.#claims.get(key);
    if (claimed === undefined) return;
    this.#claims.delete(key);
    this.#claimed.delete(claimed.run);
    // The run is over, with or without an outcome.
    if (claimed.closes) this.#over.set(claimed.run, "abandoned");
    sometimes(claimed.closes ? "a claim ended and closed its run" : "a claim ended");
  }

  outcomeOf(run: string): string | undefined {
    return this.#over.get(run);
  }

  answered(command: Command | null, result: CommandResult, again: boolean): void {
    if (again) return;
    if (result.kind === "slotFinished") {
      // A claim whose work never started leaves the run open.
      if (result.outcome === "unused") this.#over.delete(runOf(result));
      else this.#over.set(runOf(result), result.outcome);
    }
    if (command?.kind !== "slot.claim" || result.kind !== "refused") return;
    const run = runOf(command);
    if (result.code === "SLOT_CLOSED" && !this.#over.has(run) && result.details.floor === undefined)
      this.#fail(`${run} is said to be over, and is not`);
    if (result.code === "SLOT_TAKEN" && !this.#claimed.has(run))
      this.#fail(`${run} is said to be claimed, and is not`);
    if (result.code === "SLOT_CLOSED") sometimes("a closed run was requested");
  }
}

const runOf = ({ job, slot }: { readonly job: string; readonly slot: number }): string =>
  `${job} ${slot}`;
