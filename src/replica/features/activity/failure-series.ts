/**
 * Observes what the diagnosis needs to know about ended grants, and what the state does not keep:
 * the failed terms of permanent locks and elections, and the attempts of jobs that reported
 * progress.
 */
import { holdErrorIn, jobOfLock } from "holdfast-protocol";
import {
  expectationOf,
  type NoteChange,
  type ReadonlyState,
  type RequestEnd,
} from "../../../state/index.js";

/** An earlier note, such as "connecting", announces work that may still fail. */
const MIN_PROGRESS_MS = 2_000;
/** A term with more notes than this is probably counting its work from 0, as for a partition. */
const REMEMBERED_NOTES = 3;
/** A shorter term has failed, even if its holder is still alive. */
const INSTANT_MS = 500;
/** A shorter term has failed if it leaves the lock free, as a holder does that backs off. */
const SHORT_TERM_MS = 2_000;
/** A shorter term has failed, unless a holder that takes turns with others has handed it over. */
export const BRIEF_TERM_MS = 10_000;
/**
 * A longer term has succeeded however it ends, so that holders that report no progress can recover
 * too. The time exceeds the usual timeouts, and includes the wait for a crashed holder's expiry.
 */
const RECOVERED_MS = 180_000;
/** Supervisors wait for up to five minutes before a restart. */
const MAX_GAP_MS = 600_000;
/** The number of entries in each table of observations. A full table drops its oldest entry. */
export const MAX_OBSERVED = 10_000;

/** Consecutive terms of a lock that have failed. All times are cluster times. */
export interface FailedTerms {
  readonly count: number;
  /**
   * A round begins with a holder that requested the lock after the previous round's first failure.
   * A deployment stops the holders that were already waiting, so it is one round on any fleet.
   */
  readonly rounds: number;
  /** The revision of the current round's first failure. */
  readonly roundRevision: number;
  readonly firstEndMs: number;
  readonly lastEndMs: number;
  readonly longestMs: number;
  /** The error of the last term, or null if its holder reported none. */
  readonly error: string | null;
}

type Note = NoteChange["before"];

export class FailureSeries {
  readonly #terms = new Map<string, FailedTerms>();
  /**
   * The series of elections, whether or not they are declared. Terms of any length are normal for
   * an undeclared election, so only a reported error shows a failure.
   */
  readonly #elections = new Map<string, FailedTerms>();
  /** The errors that leaders have reported, by token. */
  readonly #errors = new Map<number, { readonly name: string; readonly error: string }>();
  readonly #progressedAttempts = new Set<number>();
  /** The last note that counted as progress, by lock. */
  readonly #notes = new Map<string, string>();
  /** The locks whose last holder ended at the same note as its predecessor. */
  readonly #stalled = new Set<string>();
  /** The last different notes that leaders and permanent holders have replaced, by grant. */
  readonly #replaced = new Map<string, readonly Note[]>();

  /**
   * `afterMs` is how long the lock had been held when the note was set. A holder that gets only as
   * far as its predecessor has made no progress.
   */
  #isProgress(lock: string, note: string, afterMs = 0): boolean {
    return afterMs >= MIN_PROGRESS_MS && note !== "" && note !== this.#notes.get(lock);
  }

  /** Judges the note of the current holder, which may yet stop where its predecessors did. */
  isProgress(lock: string, note: string, afterMs: number): boolean {
    if (this.#stalled.has(lock) || holdErrorIn(note) !== null) return false;
    return this.#isProgress(lock, note, afterMs);
  }

  failedTerms(lock: string): FailedTerms | undefined {
    return this.#terms.get(lock);
  }

  /** Nothing says that an election should continue, so a series without new terms is over. */
  failedElection(name: string, nowMs: number): FailedTerms | undefined {
    const terms = this.#elections.get(name);
    return terms !== undefined && nowMs - terms.lastEndMs <= MAX_GAP_MS ? terms : undefined;
  }

  /** Returns the names for which `failedElection` returns a series. */
  failingElections(nowMs: number): string[] {
    return [...this.#elections.keys()].filter(name => this.failedElection(name, nowMs));
  }

  /** Returns the error with which the leader of an election has ended its term. */
  errorOf(name: string, token: number): string | undefined {
    const found = this.#errors.get(token);
    // Requests that one transaction has created share their token.
    return found?.name === name ? found.error : undefined;
  }

  /** Whether the ended attempt of a job with this token had reported progress. */
  hasProgressed(token: number): boolean {
    return this.#progressedAttempts.has(token);
  }

  noteReplaced(state: ReadonlyState, { name, key, before }: NoteChange): void {
    const hasValue = (state.kv.get(key)?.value ?? "") !== "";
    if (!hasValue && expectationOf(state, "lock", name)?.permanent !== true) return;
    dropOldest(this.#replaced.set(key, withNote(this.#replaced.get(key) ?? [], before)));
  }

  grantEnded(state: ReadonlyState, end: RequestEnd): void {
    const { name, key } = end;
    const error = holdErrorIn(end.progress ?? "");
    const notes = withNote(this.#replaced.get(key) ?? NO_NOTES, end);
    this.#replaced.delete(key);
    const { progress = "", progressAfterMs } = error === null ? end : (notes.at(-1) ?? {});
    const hasProgressed =
      notes.length > REMEMBERED_NOTES || this.#isProgress(name, progress, progressAfterMs);
    if (hasProgressed) this.#stalled.delete(name);
    else if (progress === this.#notes.get(name)) dropOldest(this.#stalled.add(name));
    if (hasProgressed) dropOldest(this.#notes.set(name, progress));
    if (hasProgressed && jobOfLock(name) !== null)
      dropOldest(this.#progressedAttempts.add(end.token));

    const isLeadersError = error !== null && end.hasValue === true;
    if (isLeadersError) dropOldest(this.#errors.set(end.token, { name, error }));
    if (isLeadersError && !hasProgressed && end.wasAsked !== true && end.heldMs < RECOVERED_MS)
      addTerm(this.#elections, end, error, state.clusterTimeMs);
    else this.#elections.delete(name);

    if (expectationOf(state, "lock", name)?.permanent !== true) return;
    if (!hasProgressed && hasFailed(state, end, error))
      addTerm(this.#terms, end, error, state.clusterTimeMs);
    else this.#terms.delete(name);
  }

  /** An installed snapshot may hide the end of a series. */
  restored(): void {
    this.#terms.clear();
    this.#elections.clear();
  }
}

const NO_NOTES: readonly Note[] = [];

/** Appends a note, unless it is too early to count or reports an error. */
function withNote(notes: readonly Note[], note: Note): readonly Note[] {
  const { progress = "", progressAfterMs = 0 } = note;
  if (progressAfterMs < MIN_PROGRESS_MS || holdErrorIn(progress) !== null) return notes;
  return [...notes.filter(one => one.progress !== progress).slice(-REMEMBERED_NOTES), note];
}

export function dropOldest<Key>(table: Map<Key, unknown> | Set<Key>): void {
  if (table.size > MAX_OBSERVED) table.delete(table.keys().next().value as Key);
}

function hasFailed(state: ReadonlyState, end: RequestEnd, error: string | null): boolean {
  const { name, lease, reason, heldMs } = end;
  // A holder may obey a request to yield by throwing an error.
  const hasError = error !== null && end.wasAsked !== true;
  if (hasError || reason === "expired") return heldMs < RECOVERED_MS;
  // Not every holder reports its errors, so the circumstances of a release must show a failure.
  if (heldMs >= BRIEF_TERM_MS) return false;
  if (heldMs < INSTANT_MS) return true;
  const queue = state.lockQueues.get(name);
  if (heldMs < SHORT_TERM_MS && (queue?.reportedWaiters ?? 0) === 0) return true;
  const earlier = queue?.recent().slice(1) ?? [];
  return !earlier.some(one => one.lease === lease);
}

function addTerm(
  series: Map<string, FailedTerms>,
  end: RequestEnd,
  error: string | null,
  nowMs: number,
): void {
  const terms = { ...extended(series.get(end.name), end, nowMs), error };
  // The deletion moves the name to the end, so that a full table drops the stalest series.
  series.delete(end.name);
  dropOldest(series.set(end.name, terms));
}

function extended(
  before: FailedTerms | undefined,
  end: RequestEnd,
  nowMs: number,
): Omit<FailedTerms, "error"> {
  const { token, revision, heldMs } = end;
  if (before === undefined || nowMs - before.lastEndMs > MAX_GAP_MS) {
    const times = { firstEndMs: nowMs, lastEndMs: nowMs, longestMs: heldMs };
    return { count: 1, rounds: 1, roundRevision: revision, ...times };
  }
  return {
    ...before,
    ...(token > before.roundRevision ? { rounds: before.rounds + 1, roundRevision: revision } : {}),
    count: before.count + 1,
    lastEndMs: nowMs,
    longestMs: Math.max(before.longestMs, heldMs),
  };
}
