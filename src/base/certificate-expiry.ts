/** When a certificate's expiry is reported. deploy/prometheus/alerts.yaml repeats these numbers. */

const DAY_MS = 86_400_000;
/** From this lifetime on, a certificate keeps the full periods, on which weekly checks rely. */
const ORDINARY_LIFETIME_MS = 28 * DAY_MS;
const LONG_LIFETIME_MS = 90 * DAY_MS;

export const CERTIFICATE_WARNING_MS = 14 * DAY_MS;
export const CERTIFICATE_CRITICAL_MS = 2 * DAY_MS;

/**
 * Returns the factor by which all warning periods shrink for a short-lived certificate, which would
 * otherwise be reported from the moment it is issued. An unknown lifetime counts as long.
 */
export const warningScale = (lifetimeMs = LONG_LIFETIME_MS): number =>
  lifetimeMs < ORDINARY_LIFETIME_MS ? lifetimeMs / LONG_LIFETIME_MS : 1;
