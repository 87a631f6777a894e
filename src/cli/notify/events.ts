/** The events that a notifier reports. Their fields are a public interface. */

export type Severity = "critical" | "warning";

/** The identity of a problem. */
export interface Subject {
  readonly code: string;
  readonly kind: string;
  readonly name: string;
}

export interface Details {
  readonly summary?: string;
  readonly cause?: string;
  readonly advice?: string;
  readonly command?: string;
  /** The scheduled time of the failed run. */
  readonly slot?: number;
  /** The size of a problem, in items, workers, tenants, partitions or waiting requests. */
  readonly affectedCount?: number;
  /** The number of a queue's tenants that the problem affects, if it affects any. */
  readonly tenantCount?: number;
  /** The part of `tenantCount` that makes no progress, if the finding tells them apart. */
  readonly stalledTenantCount?: number;
  /** The tenant that got the problem last, if the finding names it for that purpose. */
  readonly newestTenant?: string;
}

/** How the crontab or the worker describes a job. */
export interface Label {
  readonly description?: string;
  readonly source?: string;
}

/** `paused` and `removed` mean that the cluster no longer examines the job. */
export type Ending = "succeeded" | "cleared" | "paused" | "removed";

export interface Event extends Subject, Details, Label {
  /** Stays the same in every delivery of the event. */
  readonly id: string;
  /** The ID that all events of one problem share. */
  readonly problem: string;
  readonly event: "began" | "reminder" | "ended" | "test";
  readonly severity: Severity;
  readonly beganAtMs: number;
  readonly endedAtMs?: number;
  readonly ending?: Ending;
  /** When the notifier created the event, which can be long before its delivery. */
  readonly createdAtMs?: number;
  /** Present if the problem had disappeared before its beginning could be reported. */
  readonly gone?: true;
  /** The earlier `affectedCount`, in a reminder about a problem that has grown tenfold. */
  readonly grownFrom?: number;
  /** The earlier `tenantCount`, in a reminder about a problem that affects more tenants. */
  readonly tenantsGrownFrom?: number;
  /** The earlier `stalledTenantCount`, in a reminder about more stalled tenants. */
  readonly stalledTenantsGrownFrom?: number;
  /** Marks a reminder whose `newestTenant` no recent message has reported. */
  readonly anotherTenant?: true;
  /** The number of scheduled times that `command` repeats, when a job's problem ends. */
  readonly unrepeated?: number;
}

/** The codes of the problems that the notifier raises itself. */
export const UNREACHABLE = "unreachable";
export const CLUSTER_REPLACED = "cluster-replaced";
export const CLUSTER_RESTORED = "cluster-restored";
export const MORE_PROBLEMS = "more-problems";
/** A finding about the whole cluster that concerns every notifier, whichever names it reports. */
export const TOKEN_EXPIRES = "token-expires";

/** Shortens `text` to at most `maxBytes` as a JSON string in UTF-8, without the quotes. */
export function within(text: string, maxBytes: number): string {
  const sizeOf = (part: string): number => Buffer.byteLength(JSON.stringify(part)) - 2;
  if (text.length * 6 <= maxBytes || sizeOf(text) <= maxBytes) return text;
  let kept = "";
  let size = sizeOf("…");
  for (const character of text) {
    size += sizeOf(character);
    if (size > maxBytes) break;
    kept += character;
  }
  return `${kept}…`;
}
