/** A command that a snapshot may contain, and whose second copy is refused without an answer. */
import { expect, test } from "vitest";
import { nodeId, term } from "../../../src/base/ids.js";
import type { Failure } from "../../../src/replica/coordinator/index.js";
import { REPLICA_LIMITS } from "../../../src/replica/kernel/limits.js";
import { Proposals } from "../../../src/replica/kernel/proposals/proposals.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import type { CommandResult } from "../../../src/state/index.js";

const SELF = nodeId(1);

/** Appends one command, lets a snapshot skip its entry, and refuses its second copy. */
function refusedAfterSnapshot(code: string): Failure[] {
  const log = { leadership: () => ({ leader: SELF, term: term(1), serving: true }) };
  const batcher = { add: () => true };
  const scheduler = { schedule() {} };
  const proposals = new Proposals({
    awaitsFirstEntries: () => false,
    log: log as never,
    batcher: batcher as never,
    pace: { delays: () => false },
    boot: 1,
    bytes: nodeBytes,
    limits: REPLICA_LIMITS,
    scheduler: scheduler as never,
    self: () => SELF,
  });
  const failures: Failure[] = [];
  const proposer = {
    applied: () => failures.push({ code: "INTERNAL", message: "taken for an answer" }),
    failed: (failure: Failure) => failures.push(failure),
  };
  proposals.propose(new Uint8Array(1), proposer, true, null, 0);
  proposals.flush(0);
  proposals.restored();
  proposals.flush(0);
  proposals.applied(1, { kind: "refused", code, details: {} } as CommandResult);
  return failures;
}

test.each(["REQUEST_EXPIRED", "REQUESTS_FULL", "IDEMPOTENCY_FULL"])(
  "after %s nobody knows whether it took effect",
  code => {
    expect(refusedAfterSnapshot(code)).toMatchObject([{ code: "OUTCOME_UNKNOWN" }]);
  },
);
