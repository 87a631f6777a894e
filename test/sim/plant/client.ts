/** Bugs in the client. */
import { type Bug, scenario } from "./bug.js";

export const CLIENT: readonly Bug[] = [
  {
    name: "the client ignores that its machine was suspended",
    file: "clients/typescript/dist/core/session/lease.js",
    find: "return aheadMs - this.#wallAheadMs > Math.max(this.marginMs, this.#ttlMs * MIN_SLEEP_FRACTION);",
    replace: "return aheadMs < 0;",
    withinSeeds: 5,
    why: "a client whose machine was suspended past its lease considers it alive",
    // Random faults end or disturb most of the few holds that a run has time for.
    overrides: {
      workloads: [...Array(9).fill("suspended"), "locker"],
      operator: false,
      plan: "none",
      blind: false,
      calm: false,
      workMs: 10_000,
    },
  },
  {
    name: "the client allows no clock drift",
    file: "clients/typescript/dist/core/session/lease.js",
    find: "this.#ttlMs * CLOCK_RATE - this.marginMs",
    replace: "this.#ttlMs * 1.05 - this.marginMs",
    withinSeeds: 40,
    why: "a holder with a small margin considers its lease alive after it has expired",
    overrides: {
      workloads: Array(14).fill("locker"),
      calm: false,
      operator: false,
      plan: "none",
      settings: { delayMs: [1, 2] },
    },
  },
  {
    name: "every second release is reported as too late",
    file: "clients/typescript/dist/core/lock/held.js",
    find: "if (ok.released === true)",
    replace: "if (ok.released === true && this.token % 2 === 0)",
    withinSeeds: 10,
    why: "a holder discards work that it did under its lock",
  },
  {
    name: "a retry has a new request id",
    file: "clients/typescript/dist/core/request/dispatcher.js",
    find: "for (const call of calls) {",
    replace: `for (const call of calls) {
            this.calls.renumber(call);`,
    withinSeeds: 10,
    why: "a request whose response was lost takes effect twice",
  },
  {
    name: "a watch resumes one revision late",
    file: "clients/typescript/dist/core/kv/streams.js",
    find: "const from = this.#nextRevision > 0 ? { from: this.#nextRevision } : {};",
    replace:
      "const from = this.#nextRevision > 0 ? " +
      "{ from: this.#nextRevision + (this.#nextRevision > (this.#plan.from ?? 0) ? 1 : 0) } : {};",
    withinSeeds: 16,
    why: "the first change after a lost connection is missing",
    overrides: {
      ...scenario("leaderHunt"),
      operator: false,
      workloads: [...Array(6).fill("watcher"), "appender", "register", "register"],
    },
  },
  {
    name: "a write overtakes the start of an earlier watch",
    file: "clients/typescript/dist/core/request/dispatcher.js",
    find: "this.startingStreams.holdsBack(call)",
    replace: "false",
    withinSeeds: 4,
    why: "the watch misses the client's own later write",
    overrides: { workloads: Array(4).fill("own-writes") },
  },
  {
    name: "a write of unknown outcome is reported as not applied",
    file: "clients/typescript/dist/core/request/dispatcher.js",
    find: 'if (call.state === "inFlight")\n                call.isOutcomeUnknown = true;',
    replace: "",
    withinSeeds: 24,
    why: "a write whose connection was lost may have taken effect",
    // A leader crashes with writes in flight, and the node that gets the retry has no room.
    overrides: {
      ...scenario("leaderHunt"),
      operator: false,
      workloads: Array(10).fill("appender"),
      settings: { maxPendingProposals: 3, delayMs: [1, 30] },
    },
  },
];
