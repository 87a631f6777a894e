/** Remembers, in memory, the findings of the last day that have passed. */
import type { ResultOf } from "holdfast-protocol";
import { type Finding, SEVERITIES, type Severity } from "../findings/finding.js";

export type PastFinding = ResultOf<"diagnosis.history">["findings"][number];

/** A history as one node sends it to another node. */
export interface HistoryCopy {
  /** The time from which the history is complete. */
  readonly startWallMs: number;
  /** The findings that have passed, most important first. */
  readonly past: readonly PastFinding[];
  readonly open: readonly PastFinding[];
}

const KEPT_MS = 86_400_000;
/** Notices have their own limit, so that they cannot displace more severe findings. */
export const MAX_PAST = 1_000;
/** A finding that returns within this time continues its earlier entry. */
const SAME_WITHIN_MS = 3 * 60_000;

const idOf = ({ code, kind, name }: Finding | PastFinding): string => `${code} ${kind} ${name}`;
const rank = (severity: Severity): number => SEVERITIES.indexOf(severity);
const overlap = (a: PastFinding, b: PastFinding): boolean =>
  a.startedWallMs <= b.endedWallMs && b.startedWallMs <= a.endedWallMs;

export class FindingHistory {
  /** The current findings. Their `endedWallMs` is the time at which they were last seen. */
  #open = new Map<string, PastFinding>();
  /** Findings that passed less than `SAME_WITHIN_MS` ago, oldest first. */
  readonly #recent = new Map<string, PastFinding>();
  /** Each set is ordered by the end of its findings. */
  readonly #past = { notices: new Set<PastFinding>(), severe: new Set<PastFinding>() };
  /** When this node started, and when its history starts. An adopted history starts earlier. */
  readonly #ownWallMs: number;
  #startWallMs: number;

  constructor(wallMs: number) {
    this.#ownWallMs = wallMs;
    this.#startWallMs = wallMs;
  }

  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  /** Records all findings of one survey, with mutes applied. Every other finding has passed. */
  record(findings: readonly Finding[], wallMs: number): void {
    this.#forget(wallMs);
    const open = new Map<string, PastFinding>();
    for (const finding of findings) {
      const id = idOf(finding);
      const before = open.get(id) ?? this.#open.get(id) ?? this.#reopen(id);
      open.set(id, continued(before, finding, wallMs));
    }
    for (const [id, finding] of this.#open) if (!open.has(id)) this.#close(id, finding, wallMs);
    this.#open = open;
  }

  /** Returns the findings that have passed, most recently ended first. */
  list(wallMs: number): PastFinding[] {
    this.#forget(wallMs);
    const { notices, severe } = this.#past;
    return [...severe, ...notices].sort((a, b) => b.endedWallMs - a.endedWallMs);
  }

  recordedMs(wallMs: number): number {
    return Math.max(0, Math.min(KEPT_MS, wallMs - this.#startWallMs));
  }

  copy(wallMs: number): HistoryCopy {
    const past = this.list(wallMs).sort((a, b) => rank(a.severity) - rank(b.severity));
    return { startWallMs: this.#startWallMs, past, open: [...this.#open.values()] };
  }

  /**
   * Adds the findings that another node saw before this node started. Nodes sample at different
   * times, so two entries describe the same event if they have the same subject and overlap.
   */
  adopt({ startWallMs, past, open }: HistoryCopy): void {
    this.#startWallMs = Math.min(this.#startWallMs, startWallMs);
    const known = new Map<string, PastFinding[]>();
    for (const one of [...this.#past.severe, ...this.#past.notices, ...this.#open.values()]) {
      const same = known.get(idOf(one));
      if (same === undefined) known.set(idOf(one), [one]);
      else same.push(one);
    }
    const isNew = (one: PastFinding): boolean =>
      one.startedWallMs < this.#ownWallMs &&
      !known.get(idOf(one))?.some(other => overlap(one, other));
    for (const one of past.filter(isNew)) this.#setOf(one).add(one);
    // The next survey closes these findings unless this node sees them too.
    for (const one of open.filter(isNew))
      if (!this.#open.has(idOf(one))) this.#open.set(idOf(one), one);
    for (const set of Object.values(this.#past)) {
      const kept = [...set].sort((a, b) => a.endedWallMs - b.endedWallMs).slice(-MAX_PAST);
      set.clear();
      for (const one of kept) set.add(one);
    }
  }

  #setOf({ severity }: PastFinding): Set<PastFinding> {
    return severity === "notice" ? this.#past.notices : this.#past.severe;
  }

  #reopen(id: string): PastFinding | undefined {
    const past = this.#recent.get(id);
    if (past === undefined) return undefined;
    this.#recent.delete(id);
    this.#setOf(past).delete(past);
    return past;
  }

  #close(id: string, finding: PastFinding, wallMs: number): void {
    const past = { ...finding, endedWallMs: wallMs };
    const set = this.#setOf(past).add(past);
    this.#recent.set(id, past);
    for (const oldest of set) {
      if (set.size <= MAX_PAST) break;
      set.delete(oldest);
      if (this.#recent.get(idOf(oldest)) === oldest) this.#recent.delete(idOf(oldest));
    }
  }

  #forget(wallMs: number): void {
    for (const [id, { endedWallMs }] of this.#recent) {
      if (wallMs - endedWallMs < SAME_WITHIN_MS) break;
      this.#recent.delete(id);
    }
    for (const set of Object.values(this.#past))
      for (const past of set) {
        if (wallMs - past.endedWallMs < KEPT_MS) break;
        set.delete(past);
      }
  }
}

/** Updates a finding's entry. The entry keeps its start, and its cause at the highest severity. */
function continued(before: PastFinding | undefined, finding: Finding, wallMs: number): PastFinding {
  const { code, kind, name, muted, sinceMs = 0 } = finding;
  const now = { severity: muted?.severity ?? finding.severity, cause: finding.cause };
  const { severity, cause } =
    before !== undefined && rank(before.severity) < rank(now.severity) ? before : now;
  const wasMuted = muted !== undefined && (before === undefined || before.wasMuted === true);
  const startedWallMs = before?.startedWallMs ?? Math.max(0, wallMs - sinceMs);
  const past = { code, severity, kind, name, cause, startedWallMs, endedWallMs: wallMs };
  return wasMuted ? { ...past, wasMuted } : past;
}
