/** The times that findings about queues and about tenants share. */

/** Dead items may be kept on purpose, so they are a warning only for this long after a death. */
export const RECENT_DEATH_MS = 24 * 3_600_000;
/** A pause for a deployment, or back-pressure, may last this long without a warning. */
export const BRIEF_MS = 5 * 60_000;
