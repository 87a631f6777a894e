/**
 * An independent model of the requests and stops of one job, which job-model.ts feeds. Requested
 * times run one at a time and oldest first, and only while no scheduled run is waiting. A stop
 * reaches every claim that it names.
 */
import type { CommandOf, CommandResult, Job } from "../../src/state/index.js";
import { sometimes } from "./coverage.js";

type Result<Kind> = Extract<CommandResult, { readonly kind: Kind }>;

export class JobRequestsModel {
  readonly #fail: (what: string) => never;
  readonly #pending = new Set<number>();
  /** The slots of the claims that are being stopped. */
  readonly #stopping = new Set<number>();
  /** The requested time that workers have begun. */
  current: number | null = null;
  /** Whether the current request was cancelled during its attempt, which is then its last. */
  isCancelled = false;

  constructor(fail: (what: string) => never) {
    this.#fail = fail;
  }

  isRequested(slot: number): boolean {
    return slot === this.current || this.#pending.has(slot);
  }

  /** The model does not know why a time did not run, so it reads which times were accepted. */
  requested(command: CommandOf<"job.request">, result: Result<"jobRequested">, stored: Job): void {
    const named = new Set(command.times.map(({ slot }) => slot));
    const added = stored.requests.filter(({ slot }) => !this.#pending.has(slot));
    if (added.length !== result.added || added.some(({ slot }) => !named.has(slot)))
      this.#fail(`${stored.name} has requests that nobody made, or that were cancelled`);
    for (const { slot } of added) this.#pending.add(slot);
  }

  /** Checks that no request has vanished. Before format 7, a request is dropped with its record. */
  compare({ name, requests, repeat }: Job, format: number): void {
    const stored = new Set([repeat?.slot, ...requests.map(({ slot }) => slot)]);
    for (const slot of [this.current, ...this.#pending]) {
      if (slot === null || stored.has(slot)) continue;
      if (format >= 7) this.#fail(`${name} has lost the request for ${slot}`);
      this.#pending.delete(slot);
      if (slot === this.current) this.current = null;
    }
  }

  /** Returns why the requested time must not be claimed now, or null. */
  obstacleTo(slot: number, claimed: readonly number[], stored: Job, floor: number): string | null {
    const { current } = this;
    const waiting = stored.open.find(run => run.claimedBy === "nobody");
    if (waiting !== undefined) return `on request, although ${waiting.slot} is waiting`;
    if (slot === current) return null;
    if (current !== null && (current >= floor || claimed.includes(current)))
      return `on request, although the request for ${current} is not over`;
    const older = [...this.#pending].find(other => other >= floor && other < slot);
    return older === undefined ? null : `on request, although ${older} is older`;
  }

  began(slot: number): void {
    this.#pending.delete(slot);
    this.current = slot;
    this.isCancelled = false;
    sometimes("a requested time ran");
  }

  /** `claimed` lists the slots of the job's claims. */
  stopped(command: CommandOf<"job.stop">, result: Result<"jobStopped">, claimed: number[]): void {
    const { job, slot, requested = false } = command;
    const meant = claimed.filter(one => !requested && one === (slot ?? one)).sort((a, b) => a - b);
    if (meant.join() !== result.stopping.join())
      this.#fail(`${job} stops [${result.stopping}] instead of [${meant}]`);
    for (const one of meant) this.#stopping.add(one);
    for (const one of this.#pending) if (requested || one === slot) this.#pending.delete(one);
    const { current } = this;
    if (current === null) return;
    if (claimed.includes(current)) {
      this.isCancelled ||= requested;
      return;
    }
    if (requested || current === slot || result.stopped.includes(current)) this.current = null;
  }

  /** Called when a claim has ended. Returns whether it was being stopped. */
  claimEnded(slot: number): boolean {
    const wasStopping = this.#stopping.delete(slot);
    if (wasStopping) sometimes("a run was stopped");
    return wasStopping;
  }
}
