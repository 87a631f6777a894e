/**
 * Checks that the comparison of states raises no false alarm. Members exchange their fingerprints
 * only once a minute, which most runs do not last. So each fingerprint is checked as soon as a node
 * has finished it: it must equal the hash of every other state at that index.
 */
import type { Fingerprint, Replica, ReplicaLimits } from "../../src/replica/index.js";

/** Most runs have several fingerprints, which take several ticks and have different periods. */
export const FINGERPRINT_LIMITS = {
  fingerprintEveryMs: 1_000,
  fingerprintPeriodBytes: 64 * 1024,
  fingerprintSliceBytes: 4 * 1024,
} as const satisfies Partial<ReplicaLimits>;

export const isAlarm = (warning: string): boolean => /differ at log index/.test(warning);

/** Returns a function to call after each turn of one process. It checks each fingerprint once. */
export function checkingFingerprints(
  check: (fingerprint: Fingerprint) => void,
): (replica: Replica | null) => void {
  let checked: Fingerprint | undefined;
  return replica => {
    const newest = replica?.internals.fingerprints.recent.at(-1);
    if (newest === undefined || newest === checked) return;
    checked = newest;
    check(newest);
  };
}
