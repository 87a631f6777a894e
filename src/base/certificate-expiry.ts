/** When a certificate's expiry is reported. deploy/prometheus/alerts.yaml repeats these numbers. */

const DAY_MS = 86_400_000;
const LONG_LIFETIME_MS = 90 * DAY_MS;

export const CERTIFICATE_WARNING_MS = 14 * DAY_MS;
export const CERTIFICATE_CRITICAL_MS = 2 * DAY_MS;

/**
 * Returns the factor by which all warning periods shrink for a short-lived certificate, which would
 * otherwise be reported from the moment it is issued. An unknown lifetime counts as long.
 */
export const warningScale = (lifetimeMs = LONG_LIFETIME_MS): number =>
  Math.min(1, lifetimeMs / LONG_LIFETIME_MS);
