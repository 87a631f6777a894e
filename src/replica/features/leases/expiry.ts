/**
 * Proposes the command that expires leases. The command is valid only in the term in which the
 * leader's lease timers fired.
 */

import type { Failure } from "../../coordinator/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import type { Proposer } from "../../kernel/proposals/proposal.js";
import type { ProposeExpiry } from "./lease-clock.js";

class Expiry implements Proposer {
  readonly caller = OF_CLUSTER;
  readonly #done: Parameters<ProposeExpiry>[2];

  constructor(done: Parameters<ProposeExpiry>[2]) {
    this.#done = done;
  }

  applied(): void {
    this.#done("applied");
  }

  failed(failure: Failure): void {
    this.#done(failure.code === "OUTCOME_UNKNOWN" ? "unknown" : "not-applied");
  }
}

/** `core` is called only when a lease is due to expire. */
export const proposeExpiry =
  (core: () => ReplicaCore): ProposeExpiry =>
  (leases, term, done) => {
    const asOfIndex = core().machine.appliedIndex;
    const command = { kind: "lease.expire", leases, asOfIndex } as const;
    const refused = core().propose(command, null, new Expiry(done), false, term);
    if (refused !== null) done("not-applied");
  };
