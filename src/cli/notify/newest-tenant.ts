/**
 * Decides when a problem is reported again because its newest tenant has changed. A tenant that
 * takes the place of a recovered tenant raises no count, so further-tenants.ts cannot notice it.
 */
import { createHash } from "node:crypto";
import type { Details } from "./events.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const MAX_NAMES = 5;

/** Whole names could make the stored progress too large for its key. */
const digestOf = ({ newestTenant: name }: Details): string | undefined =>
  name && createHash("sha256").update(name).digest("hex").slice(0, 8);

/** This is part of the stored progress. */
export interface ToldTenants {
  toldTenants?: {
    /** Digests of the newest tenants of the last messages. */
    readonly names: readonly string[];
    /** The wall-clock time before which another tenant waits. Absent until the second name. */
    readonly quietUntilMs?: number;
  };
}

/** The first tenant needs no message of its own, because it began the problem or raised a count. */
export function observeTenant(problem: ToldTenants, details: Details): void {
  const newestTenant = digestOf(details);
  if (newestTenant !== undefined) problem.toldTenants ??= { names: [newestTenant] };
}

export function noteToldTenant(problem: ToldTenants, details: Details, wallMs: number): void {
  const { names = [], quietUntilMs = Number.NEGATIVE_INFINITY } = problem.toldTenants ?? {};
  const newestTenant = digestOf(details);
  if (newestTenant === undefined || names.includes(newestTenant)) return;
  const isFrequent = wallMs < quietUntilMs + DAY_MS;
  problem.toldTenants = {
    names: [...names, newestTenant].slice(-MAX_NAMES),
    quietUntilMs: wallMs + (isFrequent ? DAY_MS : HOUR_MS),
  };
}

export function hasUntoldTenant(problem: ToldTenants, details: Details, wallMs: number): boolean {
  const { names = [], quietUntilMs = 0 } = problem.toldTenants ?? {};
  const newestTenant = digestOf(details);
  return newestTenant !== undefined && !names.includes(newestTenant) && wallMs >= quietUntilMs;
}
