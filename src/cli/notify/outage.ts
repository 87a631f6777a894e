/**
 * Decides when a notifier reports that it cannot use the cluster. The notifiers cannot agree on
 * anything during an outage, so each has its own delay and reports what it sees itself.
 */
import { createHash } from "node:crypto";
import { formatDuration } from "holdfast-protocol";
import type { Clock } from "./delivery.js";
import { type Event, UNREACHABLE, within } from "./events.js";
import type { PastOutage } from "./progress.js";

const STANDBY_FACTOR = 10;
/** With the sender, these standbys cover five hosts. Later standbys double the delay. */
const PROMPT_STANDBYS = 4;
/** Standbys send reminders too, because the sender may be gone, but there can be many standbys. */
const STANDBY_REMIND_MS = 86_400_000;
const MAX_TEXT_BYTES = 300;

/**
 * Returns the multiple of `--unreachable` that a notifier waits. `position` is 0 for the notifier
 * that was elected last, and otherwise the position in the election's queue.
 */
export const patienceAt = (position: number): number =>
  position === 0
    ? 1
    : (STANDBY_FACTOR + position - 1) * 2 ** Math.max(0, position - PROMPT_STANDBYS);

export interface Trouble {
  /**
   * `stalled` means that a leader is known but calls or the election do not complete. `fault` is
   * any other error, such as denied access.
   */
  readonly kind: "no-majority" | "silent" | "stalled" | "fault";
  readonly reason: string;
}

export interface OutageRules {
  readonly owner: string;
  readonly unreachableMs: number;
  readonly remindMs?: number | undefined;
}

/** An outage in progress, as one notifier sees it. */
export class Outage {
  readonly #clock: Clock;
  readonly #rules: OutageRules;
  readonly #sinceMs: number;
  readonly #position: number;
  #began: Event | null = null;
  #pending: Event | null = null;
  #toldMs: number | null = null;
  #reminders = 0;

  /** `sinceMs` is a monotonic time. */
  constructor(clock: Clock, rules: OutageRules, sinceMs: number, position: number) {
    this.#clock = clock;
    this.#rules = rules;
    this.#sinceMs = sinceMs;
    this.#position = position;
  }

  /** Returns the event to send now, if any. It stays the same until `told` is called. */
  due(trouble: Trouble): Event | null {
    const nowMs = this.#clock.monotonicMs();
    const { unreachableMs, remindMs = Number.POSITIVE_INFINITY } = this.#rules;
    if (this.#began === null && nowMs - this.#sinceMs >= unreachableMs * patienceAt(this.#position))
      this.#pending = this.#began = this.#describe(trouble);
    const everyMs = this.#position === 0 ? remindMs : Math.max(remindMs, STANDBY_REMIND_MS);
    const isReminding = nowMs - (this.#toldMs ?? nowMs) >= everyMs;
    if (this.#began !== null && this.#pending === null && isReminding) {
      const { problem, code, beganAtMs } = this.#began;
      const id = `${problem}-reminder-${++this.#reminders}`;
      const same = { problem, code, beganAtMs };
      this.#pending = { ...this.#describe(trouble), ...same, id, event: "reminder" };
    }
    return this.#pending;
  }

  /** Returns null if the outage was too short to report. */
  end(): PastOutage | null {
    if (this.#began === null) return null;
    return { began: this.#began, endedAtMs: this.#clock.wallMs(), wasTold: this.#toldMs !== null };
  }

  told(): void {
    this.#pending = null;
    this.#toldMs = this.#clock.monotonicMs();
  }

  #describe({ kind, reason }: Trouble): Event {
    const forMs = Math.round(this.#clock.monotonicMs() - this.#sinceMs);
    const beganAtMs = this.#clock.wallMs() - forMs;
    const name = within(this.#rules.owner, MAX_TEXT_BYTES);
    const problem = `${beganAtMs}-${createHash("sha256").update(name).digest("hex").slice(0, 8)}`;
    const duration = formatDuration(forMs);
    const summary = {
      "no-majority": `The cluster has had no majority for ${duration}, as seen from ${name}.`,
      silent: `The cluster has been unreachable from ${name} for ${duration}.`,
      stalled: `The cluster responds, but has not served ${name} for ${duration}.`,
      fault: `The notifier ${name} has been unable to check the cluster for ${duration}.`,
    }[kind];
    const isStandby = this.#position > 0;
    let effect = isStandby
      ? "This standby notifier cannot tell whether the outage has already been reported."
      : "While the cluster is down, no job starts and no lock is granted.";
    if (kind === "fault") effect = `The error is: ${within(reason, MAX_TEXT_BYTES)}.`;
    return {
      id: `${problem}-began`,
      event: "began",
      problem,
      code: kind === "no-majority" ? kind : UNREACHABLE,
      kind: "cluster",
      name,
      severity: "critical",
      beganAtMs,
      summary,
      cause: `${summary} ${effect}`,
      createdAtMs: beganAtMs + forMs,
      advice:
        kind === "fault"
          ? "This notifier reports no other problems until you fix the error."
          : "Check the nodes and the network.",
      command: "holdfast status",
    };
  }
}
