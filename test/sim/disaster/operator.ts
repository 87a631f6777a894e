/**
 * The operator's work in one cluster after it has started. Each step is a single call that is
 * retried until it succeeds, and is abandoned when the cluster is lost.
 */
import type { Outcome } from "../../../src/replica/coordinator/index.js";
import type { PlainCall } from "../client-endpoints.js";
import { ClientProcess } from "../client-process.js";
import { sometimes } from "../coverage.js";
import { oneOf } from "./choice.js";
import type { Era } from "./era.js";
import { SEQUENCES } from "./ledger.js";
import { type Machine, memberOf } from "./machine.js";
import { MAX_TTL_MS } from "./plan.js";
import { MACHINES, type Site } from "./site.js";

const ANSWER_MS = 1_000;
const RETRY_MS = 100;
const TEMPORARY = [
  "UNAVAILABLE",
  "NO_QUORUM",
  "OVERLOADED",
  "OUTCOME_UNKNOWN",
  "CHANGE_PENDING",
  "LEARNER_BEHIND",
  "WOULD_LOSE_QUORUM",
];

export class Operator extends ClientProcess {
  readonly #site: Site;
  readonly #era: Era;
  #tasks = 0;

  constructor(site: Site) {
    super(site, "operator1", site.era.number);
    this.#site = site;
    this.#era = site.era;
  }

  get isDone(): boolean {
    return this.#tasks === 0;
  }

  begin(task: Promise<void>): void {
    this.#tasks += 1;
    this.#site.spawn(
      task.then(() => {
        this.#tasks -= 1;
      }),
    );
  }

  /** Adds a machine with an empty disk, as a standby or as a voter. */
  async add(machine: Machine, role: "standby" | "voter"): Promise<void> {
    const site = this.#site;
    const { name } = machine;
    const params = { ...memberOf(name), standby: role === "standby" };
    await this.#must({ op: "cluster.add", params }, "MEMBER_EXISTS");
    machine.install(MACHINES, true);
    machine.start();
    while ((machine.log?.status().appliedIndex ?? 0) === 0) await this.sleep(RETRY_MS);
    if (role === "standby") return;
    await this.#must({ op: "cluster.promote", params: { member: name } }, "NOT_A_LEARNER");
    site.count("members added");
  }

  async growToThree(survivor: Machine): Promise<void> {
    await this.sleep(this.random.below(MAX_TTL_MS));
    const free = this.#site.machines.filter(({ name }) => name !== survivor.name);
    for (const machine of free.slice(this.random.below(3)).slice(0, 2))
      await this.add(machine, "voter");
    sometimes("a forced cluster grew to three members");
  }

  /** Shortens the quiet time so that it still lasts until `untilMs`. */
  async shortenQuietTime(untilMs: number): Promise<void> {
    await this.sleep(this.random.below(MAX_TTL_MS));
    const quietMs = Math.ceil(Math.max(0, untilMs - this.#site.nowMs) * 1.01);
    this.#era.precautions.quietFor(quietMs);
    await this.#must({ op: "recovery.update", params: { quietMs } });
    sometimes("the quiet time was shortened");
  }

  /** Sets each sequence that the copy or the application knows, and then releases all others. */
  async setSequences(isHeld: boolean): Promise<void> {
    const { copied, freed } = this.#era.precautions;
    for (const name of SEQUENCES) {
      // A held sequence waits for the operator, so the delay may exceed the quiet time.
      await this.sleep(this.random.below(isHeld ? MAX_TTL_MS : 300));
      if (copied.has(name) || this.#site.ledger.last(name) > 0) await this.#set(name);
    }
    if (!isHeld) return;
    for (const name of SEQUENCES) freed.add(name);
    const params = { releaseSequences: true, releaseQueues: true };
    await this.#must({ op: "recovery.update", params });
  }

  async #set(name: string): Promise<void> {
    const site = this.#site;
    const { copied, freed, setTo, used } = this.#era.precautions;
    freed.add(name);
    let nextNumber = site.ledger.last(name) + 1;
    while (!used.has(name)) {
      const call = {
        op: "sequence.set" as const,
        params: { name, nextNumber, afterRestore: true },
      };
      const outcome = await this.#must(call, "SEQUENCE_MISMATCH");
      if (outcome.ok) {
        setTo.set(name, nextNumber);
        if (!copied.has(name)) sometimes("a sequence newer than the copy was set");
        return;
      }
      // The copy may contain numbers that never reached the application.
      const { details } = outcome.failure;
      nextNumber = Number(details?.lowestNumber ?? details?.nextNumber);
      if (!used.has(name) && nextNumber > (copied.get(name) ?? 1))
        site.fail(
          `an unused sequence cannot be set back (${name} stays at ${nextNumber})`,
          "liveness",
        );
    }
  }

  /** Tries to renew the leases of the copy, singly and in batches, until all of them have ended. */
  async probeOldLeases(): Promise<void> {
    const site = this.#site;
    const era = this.#era;
    while (!era.hasBegun || era.precautions.oldLeases.size > 0) {
      await this.sleep(RETRY_MS + this.random.below(500));
      const leases = [...era.precautions.oldLeases];
      if (leases.length === 0) continue;
      const params =
        this.random.below(2) === 0 ? { leases } : { lease: oneOf(this.random, leases) };
      const outcome = await this.#call({ op: "lease.keepalive", params });
      site.count("old leases probed");
      if (outcome?.ok === true && JSON.stringify(outcome.result).includes("remainingMs"))
        site.fail(`a lease from before the restore is renewed (${JSON.stringify(outcome.result)})`);
    }
  }

  /** Retries until the call succeeds or fails with `allowed`. */
  async #must(call: PlainCall, allowed?: string): Promise<Outcome> {
    for (;;) {
      const outcome = await this.#call(call);
      const code = outcome === null ? "UNAVAILABLE" : outcome.ok ? "done" : outcome.failure.code;
      this.#site.note(`${this.name} ${call.op} ${JSON.stringify(call.params)}: ${code}`);
      if (outcome !== null && (outcome.ok || code === allowed)) return outcome;
      if (!TEMPORARY.includes(code))
        this.#site.fail(`the operator's ${call.op} fails with ${code}`, "liveness");
      await this.sleep(RETRY_MS);
    }
  }

  async #call(call: PlainCall): Promise<Outcome | null> {
    const { running } = this.#site;
    if (running.length === 0) return null;
    return this.plainCall(oneOf(this.random, running).name, call, ANSWER_MS);
  }
}
