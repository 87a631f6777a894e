/** The machines of a disaster run, and the cluster that currently runs on them. */
import type { LogFailure } from "../../../src/log/port/index.js";
import { PLAIN, PLAIN_API } from "../defaults.js";
import { type Category, Violation } from "../truth.js";
import { drawsSizes, ValueSizes } from "../value-sizes.js";
import { World } from "../world.js";
import { Beliefs } from "./beliefs.js";
import { Era } from "./era.js";
import { Ledger } from "./ledger.js";
import { Machine } from "./machine.js";
import type { DisasterPlan } from "./plan.js";

/** Clients know all of these names, whether or not a node runs there. */
export const MACHINES = ["n1", "n2", "n3", "n4", "n5"];

/** Overload would only hide whether a program has recovered. Snapshots stay frequent. */
export const ROOMY = {
  ...PLAIN_API,
  maxAsksPerPeer: PLAIN.maxAsksPerPeer,
  maxPendingProposals: PLAIN.maxPendingProposals,
  maxPeerBacklogBytes: PLAIN.maxPeerBacklogBytes,
};

/** With a window of two entries, a learner cannot keep up with the additional writes. */
const ROOMY_FOR_TENANTS = { ...ROOMY, windowEntries: PLAIN.windowEntries };

const AFTERMATH_MS = 1_000;

export class Site extends World {
  readonly plan: DisasterPlan;
  readonly machines: readonly Machine[];
  readonly beliefs = new Beliefs(this);
  readonly ledger = new Ledger(this);
  readonly counts: Record<string, number> = {};
  /** The cluster that runs now, or that ran last. */
  era: Era;
  /** How often a backup has been chosen for a restore, or a survivor has begun to lag. */
  copies = 0;
  /** The programs must finish their work. */
  isOver = false;

  constructor(seed: number, plan: DisasterPlan) {
    super(seed, plan.tenants === "on" ? ROOMY_FOR_TENANTS : ROOMY);
    this.plan = plan;
    if (drawsSizes(seed)) this.sizes = new ValueSizes(seed, () => this.nowMs);
    this.era = Era.first(this);
    this.machines = MACHINES.map(name => new Machine(this, name));
  }

  /** True from the loss of a cluster until shortly after the next cluster's first grant. */
  get isInDisaster(): boolean {
    const { number, isLost, precautions } = this.era;
    const { firstGrantMs } = precautions;
    return isLost || (number > 0 && this.nowMs < (firstGrantMs ?? this.nowMs) + AFTERMATH_MS);
  }

  get running(): readonly Machine[] {
    return this.machines.filter(({ isUp }) => isUp);
  }

  get leader(): Machine | undefined {
    return this.machines.find(({ serves }) => serves);
  }

  count(what: string): void {
    this.counts[`disaster: ${what}`] = (this.counts[`disaster: ${what}`] ?? 0) + 1;
  }

  /** Ends the run, even if the client library catches the exception. */
  fail(what: string, category?: Category): never {
    const violation = new Violation(what, category);
    this.failure ??= violation;
    throw violation;
  }

  stopped({ name }: Machine, { code, message }: LogFailure): never {
    return this.fail(`${name} stops: ${code} ${message}`);
  }

  alarmed({ name }: Machine, message: string): never {
    return this.fail(`${name} raises a false alarm: ${message}`);
  }

  /** Runs `task` alongside everything else. Its failure ends the run. */
  spawn(task: Promise<unknown>): void {
    task.catch(error => {
      this.failure ??= error;
    });
  }

  async mustCome(
    what: string,
    withinMs: number,
    condition: () => boolean,
    more: () => string = () => "",
  ): Promise<void> {
    if (!(await this.run(withinMs, condition)))
      this.fail(`never came: ${what} (${more()})`, "liveness");
  }
}
