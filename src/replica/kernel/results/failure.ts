/** The failures that this module creates. All other failures come from the state machine. */
import type { Failure } from "../../coordinator/index.js";

/** Recognizes a failure by its fields. No successful result has both `code` and `message`. */
export function isFailure(value: object): value is Failure {
  return "code" in value && "message" in value;
}

export function unavailable(what: string, leader: string | null): Failure {
  return leader === null
    ? {
        code: "UNAVAILABLE",
        message: `${what}: no leader is known; nothing was done, so retry on this or another node`,
      }
    : {
        code: "UNAVAILABLE",
        message: `${what}: leader ${leader} did not accept the request in time; nothing was done, so it is safe to retry`,
        details: { leader },
      };
}

export const noQuorum = (what: string): Failure => ({
  code: "NO_QUORUM",
  message: `${what}: this node is the leader but cannot reach a majority; nothing was done, so try another node`,
});

export const outcomeUnknown = (why: string): Failure => ({
  code: "OUTCOME_UNKNOWN",
  message: `${why}; the call may or may not have taken effect, so check the current state before you retry`,
});

export const overloaded = (what: string, limit: number): Failure => ({
  code: "OVERLOADED",
  message: `this node has reached its limit of ${limit} pending ${what}; nothing was done, so retry later`,
  details: { limit },
});

export const commandTooLarge = (bytes: number, limitBytes: number): Failure => ({
  code: "BODY_TOO_LARGE",
  message: `the write would take ${bytes} bytes in the log, and the limit is ${limitBytes}; split it into smaller writes`,
  details: { limitBytes },
});

export const tooSlow = (limitMs: number): Failure => ({
  code: "OVERLOADED",
  message: `this node has more pending reads than it can serve in ${limitMs} ms; retry later or try another node`,
});

export const tooManyExpensive = (): Failure => ({
  code: "OVERLOADED",
  message: "too many expensive reads from this client are queued; send fewer at a time",
});

export const cancelled = (): Failure => ({ code: "CANCELLED", message: "the call was cancelled" });

export const tooMany = (what: string, limit: number): Failure => ({
  code: "TOO_MANY_REQUESTS",
  message: `this connection has reached its limit of ${limit} ${what}; wait for responses before sending more`,
  details: { limit },
});

export const tooManyLeases = (limit: number): Failure => ({
  code: "TOO_MANY_REQUESTS",
  message: `this connection has reached its limit of ${limit} leases; revoke a lease or use another connection`,
  details: { limit },
});

/** The failure for an operation or parameter that the log's current format cannot store. */
export const notFinalized = (parameter: string, isRetryable: boolean): Failure => ({
  code: isRetryable ? "UNAVAILABLE" : "INVALID_PARAMETER",
  message:
    `${parameter} needs a newer log format than the cluster uses; nothing was done. A new ` +
    "cluster may be waiting for an absent member, so check that all members are running. If they " +
    "are, upgrade all members and run holdfast upgrade finalize",
  details: { parameter },
});

/** Finalizing would end the rollback needlessly, because an upgraded leader writes the format. */
export const leaderNotUpgraded = (parameter: string, isRetryable: boolean): Failure => ({
  ...notFinalized(parameter, isRetryable),
  message:
    `${parameter} needs a newer log format than the cluster uses; nothing was done. Upgrade the ` +
    "remaining members. The format changes as soon as an upgraded member leads",
});

export const starting = (): Failure => ({
  code: "UNAVAILABLE",
  message:
    "this node is starting and cannot serve requests yet; nothing was done, so retry on this or another node",
  details: { isStarting: true },
});

export const loading = (): Failure => ({
  code: "UNAVAILABLE",
  message:
    "this node is loading the leader's snapshot and cannot serve requests; nothing was done, so retry on this or another node",
  details: { isStarting: true, isLoading: true },
});

export const shuttingDown = (): Failure => ({
  code: "SHUTTING_DOWN",
  message: "this node is stopping; nothing was done, so try another node",
});

export const invalid = (parameter: string, message: string): Failure => ({
  code: "INVALID_PARAMETER",
  message,
  details: { parameter },
});

export const stateReplaced = (): Failure => ({
  code: "UNAVAILABLE",
  message: "this node replaced its state during the read; retry on this or another node",
});
