/**
 * Bugs that are harmful only where computing takes time, or where links are slow for the whole run.
 */
import type { Overrides } from "../script.js";
import type { Bug } from "./bug.js";

const COMPUTING: Overrides = { slow: ["computing"], calm: true };
const LINKS: Overrides = { slow: ["links"], calm: true };
/** Each client has few requests in flight, so many clients are needed. */
const CROWDED: Overrides = {
  ...COMPUTING,
  workloads: [...Array(20).fill("searcher"), "locker"],
  workMs: 5_000,
};
export const SLOW: readonly Bug[] = [
  {
    name: "heartbeats and keep-alives wait behind data",
    file: "dist/peer/link.js",
    find: "if (this.#ours === null || !isUrgent)",
    replace: "if (this.#ours !== undefined)",
    withinSeeds: 5,
    why: "a large value on a slow link costs the leader its leadership",
    overrides: LINKS,
  },
  {
    name: "reads run without a pause",
    file: "dist/base/time-budget.js",
    find: "SHARES_MS[share]",
    replace: 'share.endsWith("Reads") ? Infinity : SHARES_MS[share]',
    withinSeeds: 5,
    why: "a node serves no other request meanwhile",
    overrides: CROWDED,
  },
  {
    name: "a call that has timed out is still forwarded after the outage",
    file: "dist/replica/kernel/proposals/proposals.js",
    find: "proposal.deadlineMs > nowMs)\n                break;",
    replace: `proposal.deadlineMs > nowMs) break;
      if (proposal.stage === STAGE.waiting && proposal.onlyInTerm === null)
        this.propose(
          new Uint8Array(proposal.bytes), { applied() {}, failed() {} }, true, null, nowMs);`,
    withinSeeds: 1,
    why: "every retry leaves a copy, and the copies block the links when the outage is over",
    by: /writes recover from the outage/,
    overrides: { scenario: "outage" },
  },
];
