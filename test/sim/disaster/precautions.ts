/**
 * Checks the precautions of a restored cluster against the events of its log. An injected bug also
 * affects the reference state machine, so the checks use true time and their own records, and never
 * the state's marks for the quiet time, old leases or held sequences.
 */
import {
  type Change,
  type CommandResult,
  type Grant,
  type MachineOutput,
  SILENT,
  SINCE,
  type StateMachine,
} from "../../../src/state/index.js";
import { sometimes } from "../coverage.js";
import { FIRST_JUMPED, SEQUENCES } from "./ledger.js";
import type { Site } from "./site.js";

/** The fastest clock rate of a node. Clocks are read in whole milliseconds. */
const FASTEST_RATE = 1.005;
const SLACK_MS = 5;

export class Precautions {
  readonly #site: Site;
  readonly #machine: StateMachine;
  readonly #isRestored: boolean;
  /** The greatest tokens of locks and of claims, in all earlier clusters and including this one. */
  readonly #earlier: { readonly lock: number; readonly claim: number };
  readonly #greatest: { lock: number; claim: number };
  readonly #next = new Map<string, number>();
  #copiedCounter = 0;
  /** The revision of the last change to a key, and the index of its entry. */
  #written = { revision: 0, index: 0 };
  /** The earliest true time at which the quiet time may end. */
  quietUntilMs = Number.POSITIVE_INFINITY;
  /** The leases of the copy that have not ended yet. */
  readonly oldLeases = new Set<string>();
  /** The next number of each sequence in the copy. */
  readonly copied = new Map<string, number>();
  /** The sequences that have issued a number in this cluster. */
  readonly used = new Set<string>();
  /** The sequences that the operator has begun to set or to release. */
  readonly freed = new Set<string>();
  /** The acknowledged values of `sequence.set`. */
  readonly setTo = new Map<string, number>();
  /** The time of the first grant to a lease that is not from the copy. */
  firstGrantMs: number | null = null;

  constructor(site: Site, machine: StateMachine, before: Precautions | null, quietMs: number) {
    this.#site = site;
    this.#machine = machine;
    this.#isRestored = before !== null;
    this.#earlier = before === null ? { lock: 0, claim: 0 } : before.#greatest;
    this.#greatest = { ...this.#earlier };
    this.quietFor(quietMs);
  }

  /** Allows the quiet time to end `ms` from now. */
  quietFor(ms: number): void {
    const untilMs = this.#site.nowMs + ms / FASTEST_RATE - SLACK_MS;
    this.quietUntilMs = Math.min(this.quietUntilMs, untilMs);
  }

  /** Called when the state is the copy. Returns the receiver of all later events. */
  begin(): MachineOutput {
    const { leases, sequences, workQueues } = this.#machine.state;
    this.#copiedCounter = workQueues.counter;
    leases.scan("", null, id => this.oldLeases.add(id).size > 0);
    for (const name of SEQUENCES) {
      const sequence = sequences.get(name);
      if (sequence !== undefined) this.copied.set(name, sequence.next);
    }
    return {
      ...SILENT,
      answer: (_boot, _number, result) => this.#answered(result),
      wrote: change => this.#wrote(change),
      granted: grant => this.#granted(grant),
      leaseEnded: ({ id }, reason) => {
        this.#site.note(`lease ${id} ended (${reason})`);
        if (this.oldLeases.delete(id) && reason === "expired") sometimes("an old lease ran out");
      },
    };
  }

  get #isQuiet(): boolean {
    return this.#site.nowMs < this.quietUntilMs;
  }

  #wrote({ key, record, prev, revision }: Change): void {
    const { appliedIndex: index, entryFormat } = this.#machine.possiblyHalfApplied;
    this.#written = { revision, index };
    if (prev !== null || record?.request == null) return;
    if (this.oldLeases.has(record.lease))
      this.#site.fail(`${key} is requested with a lease from before the restore`);
    const isOfEtcd = key.endsWith(`/${record.lease}`);
    if (isOfEtcd && this.#isQuiet && entryFormat >= SINCE.quietEtcdLocks)
      this.#site.fail(`etcd's key ${key} is created during the quiet time`);
  }

  /** An observer that has seen a revision never asks for that revision again. */
  #checkRevision(key: string, revision: number): void {
    const { appliedIndex, entryFormat } = this.#machine.possiblyHalfApplied;
    const wasSeen = revision === this.#written.revision && appliedIndex > this.#written.index;
    if (wasSeen && entryFormat >= SINCE.revisionAfterQuietTime)
      this.#site.fail(`${key} is granted at revision ${revision}, which observers have seen`);
  }

  #granted({ key, token, lease, revision }: Grant): void {
    this.#checkRevision(key, revision);
    this.#site.note(`granted ${key} ${token} on ${lease}`);
    if (this.#isQuiet) this.#site.fail(`${key} is granted during the quiet time`);
    // A waiter in the copy keeps its old token. Its client cannot rely on the grant.
    if (this.oldLeases.has(lease)) return;
    this.firstGrantMs ??= this.#site.nowMs;
    this.#issuedToken("lock", token);
  }

  #issuedToken(kind: "lock" | "claim", token: number): void {
    const earlier = this.#earlier[kind];
    if (token <= earlier)
      this.#site.fail(`the ${kind} token ${token} follows ${earlier} of an earlier cluster`);
    this.#greatest[kind] = Math.max(this.#greatest[kind], token);
  }

  #answered(result: CommandResult): void {
    const { sequences } = this.#machine.possiblyHalfApplied;
    if (result.kind === "claimed" && result.count > 0) this.#claimed(result.token);
    if (result.kind === "refused" && "isHeld" in result.details)
      sometimes("a held sequence rejected a request");
    if (result.kind === "refused" && "quietForMs" in result.details)
      sometimes("a request was rejected during the quiet time");
    for (const name of SEQUENCES) {
      const next = sequences.get(name)?.next ?? 1;
      const isNew = next !== (this.#next.get(name) ?? this.copied.get(name) ?? 1);
      this.#next.set(name, next);
      if (isNew && result.kind === "sequence" && result.first === next - 1)
        this.#issuedNumber(name, result.first);
    }
    if (result.kind === "sequence" && this.#isQuiet)
      sometimes("a key kept its number during the quiet time");
  }

  #claimed(token: number): void {
    // A retry receives the stored response to a claim in the copy.
    if (token <= this.#copiedCounter) return;
    if (this.#isQuiet) this.#site.fail(`claim ${token} is granted during the quiet time`);
    this.#issuedToken("claim", token);
  }

  #issuedNumber(name: string, number: number): void {
    const site = this.#site;
    if (this.#isQuiet) site.fail(`${name} issues ${number} during the quiet time`);
    if (!this.#isRestored || this.used.has(name)) return;
    this.used.add(name);
    const mode = site.plan.sequences;
    const isCopied = this.copied.has(name);
    if (mode === "hold" && !this.freed.has(name))
      site.fail(
        `${name} issues ${number} while it is held${isCopied ? "" : " and not in the copy"}`,
      );
    const set = this.setTo.get(name);
    if (set !== undefined && set !== number) site.fail(`${name} was set to ${set}, not ${number}`);
    if (set !== undefined && number < FIRST_JUMPED && mode === "setBack" && isCopied)
      sometimes("a sequence was set back after its jump");
    if (set === undefined && mode !== "hold" && (mode === "keep" || !isCopied))
      site.ledger.mayRepeat(name);
  }
}
