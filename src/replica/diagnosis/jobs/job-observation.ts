/**
 * What a node remembers about a job from one survey to the next, because the state does not record
 * it. A node that has restarted begins its observations again.
 */
import type { Job } from "../../../state/index.js";

/** Two changes of zone within this time are taken as hosts that overwrite each other. */
const REPEATED_WITHIN_MS = 8 * 86_400_000;

export interface Observation {
  /** The cluster time since which the job has lacked a worker, or null. */
  readonly workerlessSinceMs: number | null;
  /** The cluster time since which no worker has declared the stored definition, or null. */
  readonly staleSinceMs: number | null;
  /** The cluster time since which a host of the job's crontab has been lost, or null. */
  readonly hostLostSinceMs: number | null;
  /**
   * The job's `setbacks` when its records last gave no finding, or null. Only a further setback can
   * change that, so the records of a healthy job need not be read again.
   */
  readonly soundAt: number | null;
  /** Whether the job's records gave the findings `run-missed` and `run-failed`. */
  readonly hadMissed: boolean;
  readonly hadFailed: boolean;
  /** The wall times of the last two changes of zone, or 0. */
  readonly zoneChangedMs: number;
  readonly zoneChangedBeforeMs: number;
}

export type Observations = ReadonlyMap<string, Observation>;

export const UNOBSERVED: Observation = {
  workerlessSinceMs: null,
  staleSinceMs: null,
  hostLostSinceMs: null,
  soundAt: null,
  hadMissed: false,
  hadFailed: false,
  zoneChangedMs: 0,
  zoneChangedBeforeMs: 0,
};

/** Counts the runs that did not succeed. The time distinguishes a job that was defined again. */
export const setbacks = ({ totals, changedWallMs }: Job): number =>
  changedWallMs + totals.failed + totals.abandoned + totals.missed + totals.skipped;

export function zoneChanges(
  { formerTz, changedWallMs }: Job,
  { zoneChangedMs, zoneChangedBeforeMs }: Observation,
): Pick<Observation, "zoneChangedMs" | "zoneChangedBeforeMs"> {
  return formerTz === "" || changedWallMs === zoneChangedMs
    ? { zoneChangedMs, zoneChangedBeforeMs }
    : { zoneChangedMs: changedWallMs, zoneChangedBeforeMs: zoneChangedMs };
}

export const hasZoneChangedTwice = (seen: Observation): boolean =>
  seen.zoneChangedBeforeMs > 0 &&
  seen.zoneChangedMs - seen.zoneChangedBeforeMs < REPEATED_WITHIN_MS;
