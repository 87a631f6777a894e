/**
 * Checks who may change the format of the log. The first entry of the newest format ends the
 * rollback even if it is never committed, so the check sees each entry when a leader appends it.
 *
 * That entry needs a cause, which is either the first leader of a new cluster or an attempt to
 * finalize that has not failed. Every member must have run this release since the cause began.
 * Only a leader of this release moves an older log to the base format, and it always does.
 */
import type { LogMember } from "../../src/log/port/index.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT, EntryReader } from "../../src/state/index.js";
import type { SimCluster } from "./cluster.js";
import { sometimes } from "./coverage.js";

/** An attempt to finalize. Without a definite response, it may take effect at any later time. */
export interface Attempt {
  readonly beganMs: number;
  /** The error, if the attempt has failed without effect. */
  failure: string | null;
}

export class LogFormat {
  readonly #cluster: SimCluster;
  readonly #reader = new EntryReader(nodeBytes);
  readonly #attempts: Attempt[] = [];
  /** For each term whose leader has opened the format, the attempts that may have caused that. */
  readonly #openings = new Map<number, readonly Attempt[]>();
  /** The term of the first committed entry that has a format. */
  #firstTerm: number | null = null;
  #index = 0;
  #format = 0;
  /** Whether a leader of this release has appended an entry. */
  #hasUpgradedLeader = false;
  /** The format with which the previous release starts the log. */
  previous = BASE_ENTRY_FORMAT;
  /** Called when a leader has appended the first entry of the newest format. */
  onOpened: (leader: string) => void = () => {};

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Whether an entry of the newest format is committed. */
  get isNewest(): boolean {
    return this.#format === ENTRY_FORMAT;
  }

  get hasEntries(): boolean {
    return this.#firstTerm !== null;
  }

  appended(leader: string, term: number, payload: Uint8Array, members: readonly LogMember[]): void {
    if (this.isNewest || this.#openings.has(term)) return;
    const { nodes, truth } = this.#cluster;
    const format = this.#formatOf(payload);
    if (this.#cluster.node(leader).isUpgraded) {
      this.#hasUpgradedLeader = true;
      if (format < BASE_ENTRY_FORMAT)
        truth.fail(`the upgraded leader ${leader} writes format ${format}`);
    }
    if (format < ENTRY_FORMAT) return;
    const isNew = (this.#firstTerm ?? term) === term;
    const pending = this.#attempts.filter(({ failure }) => failure === null);
    const causes = isNew ? [{ beganMs: 0, failure: null }] : pending;
    const what = `${leader} opens format ${ENTRY_FORMAT}`;
    if (causes.length === 0) truth.fail(`${what} unasked`);
    const absentSince = ({ beganMs }: Attempt): readonly string[] =>
      members
        .map(({ name }) => name)
        .filter(name => !nodes.some(one => one.name === name && one.upgradedUntilMs >= beganMs));
    const absent = absentSince(causes[0] as Attempt);
    if (absent.length > 0) truth.fail(`${what} without the consent of a member (${absent})`);
    this.#openings.set(
      term,
      causes.filter(one => absentSince(one).length === 0),
    );
    this.#cluster.note(what);
    if (isNew) sometimes("a new cluster opened the newest format");
    this.onOpened(leader);
  }

  /** A node delivers an entry, which has been checked already. */
  committed(index: number, term: number, payload: Uint8Array): void {
    if (index <= this.#index || payload.length === 0) return;
    this.#index = index;
    this.#firstTerm ??= term;
    const format = this.#formatOf(payload);
    if (format < this.#format)
      this.#cluster.truth.fail(`the log returns from format ${this.#format} to ${format}`);
    const isBase = format === BASE_ENTRY_FORMAT && this.#hasUpgradedLeader;
    if (format !== this.previous && format !== ENTRY_FORMAT && !isBase)
      this.#cluster.truth.fail(`the log changes to format ${format} unasked`);
    if (isBase && this.#format !== 0 && this.#format < format)
      sometimes("a leader moved the log to the base format");
    this.#format = format;
    if (!this.isNewest && [...this.#openings.keys()].some(opened => opened < term)) {
      sometimes("a new format was lost with its leader");
      for (const opened of this.#openings.keys()) if (opened < term) this.#openings.delete(opened);
    }
  }

  began(): Attempt {
    const attempt = { beganMs: this.#cluster.nowMs, failure: null };
    this.#attempts.push(attempt);
    return attempt;
  }

  succeeded(format: number): void {
    if (format !== ENTRY_FORMAT || !this.isNewest)
      this.#cluster.truth.fail(`finalize reports format ${format}, and it is ${this.#format}`);
  }

  failed(attempt: Attempt, failure: string): void {
    attempt.failure = failure;
    for (const causes of this.#openings.values())
      if (causes.every(one => one.failure !== null))
        this.#cluster.truth.fail(`finalize has opened the format, and fails with ${failure}`);
  }

  #formatOf(payload: Uint8Array): number {
    this.#reader.open(payload);
    return this.#reader.format;
  }
}
