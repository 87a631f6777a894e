/**
 * Checks a write to a hold whose lease came from an earlier cluster at the same endpoints. A
 * restored cluster knows the lease, and accepts the request. A new, empty cluster reuses keys and
 * tokens, so the request could end or change another client's grant or claim there.
 */
import { isFields } from "../protocol/parse.js";
import { Call, type Fields, LEASE_CHECK } from "./call.js";

export interface EarlierLeasesOwner {
  run(check: Call): void;
  /** Sends a call that has passed its check. */
  send(call: Call): void;
  /** Handles `error` as if the cluster had responded with it. */
  reject(call: Call, error: Fields): void;
}

/** A revocation is checked too, because it would otherwise overtake the results on its lease. */
export const writesToHold = ({ lease, undo }: Call): boolean => lease !== "" && undo === null;

function codeFor({ op, params: { heldBy } }: Call): string {
  if (isFields(heldBy)) return "queue" in heldBy ? "NOT_CLAIMED" : "NOT_HELD";
  if (op.startsWith("queue.") || op === "kv.txn" || op === "sequence.next") return "NOT_CLAIMED";
  return op === "slot.finish" || op === "election.proclaim" ? "NOT_HELD" : "NO_SUCH_GRANT";
}

/** Returns the error that a cluster reports for a hold that it does not know. */
const unknownHold = (call: Call): Fields => ({
  code: codeFor(call),
  details: { reason: "forgotten" },
  message: "the endpoints now belong to another cluster, which does not know the lease",
  outcome: "not-applied",
  retryable: false,
});

export class EarlierLeases {
  readonly #owner: EarlierLeasesOwner;
  /** The leases of the current cluster. Null as long as there has been no other cluster. */
  #current: Set<string> | null = null;

  constructor(owner: EarlierLeasesOwner) {
    this.#owner = owner;
  }

  clusterChanged(): void {
    this.#current = new Set();
  }

  granted(lease: string): void {
    this.#current?.add(lease);
  }

  ended(lease: string): void {
    this.#current?.delete(lease);
  }

  /**
   * Returns true if `call` must wait for a check, which this method then starts. The check ends
   * with its connection, and the next connection asks again.
   */
  holdsBack(call: Call): boolean {
    if (this.#current === null || !writesToHold(call) || this.#current.has(call.lease))
      return false;
    const send = (): void => {
      if (call.state === "queued") this.#owner.send(call);
    };
    const check = new Call("lease.get", { lease: call.lease }, send, LEASE_CHECK);
    check.recover = ({ code }) => {
      if (code === "NO_SUCH_LEASE") this.#owner.reject(call, unknownHold(call));
      else send();
      return false;
    };
    this.#owner.run(check);
    return true;
  }
}
