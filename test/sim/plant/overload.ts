/** The feedback loops through which an overload spreads or sustains itself. */
import type { FleetPlan } from "../fleet/plan.js";
import type { Overrides } from "../script.js";
import type { Bug } from "./bug.js";

const CLIENT = "clients/typescript/dist/core";

/** Slow nodes are overloaded by a small fleet, which is cheap to simulate. */
const fleet = (plan: Partial<FleetPlan>): Overrides => ({
  fleet: { fault: "killLeader", load: 2, writes: "burst", slowness: 4, tls: true, ...plan },
});

export const OVERLOAD: readonly Bug[] = [
  {
    name: "overload: a keep-alive waits behind its client's request",
    file: "dist/transport/fairness/input.js",
    find: "isQuiet && ahead < MAX_MESSAGES_AHEAD",
    replace: "false",
    withinSeeds: 3,
    why: "the clients of a surviving node reconnect too, and lose their locks",
    by: /although its node stayed up/,
    overrides: fleet({ tls: false }),
  },
  {
    name: "overload: keep-alives have a fixed share on a slow node",
    file: "dist/transport/fairness/input.js",
    find: "if (this.#behindSinceMs !== null)",
    replace: "if (false)",
    withinSeeds: 3,
    why: "accepting connections takes most of the time, and the node's own clients dial too",
    by: /although its node stayed up/,
    overrides: fleet({ tls: false, slowness: 8 }),
  },
  {
    name: "overload: a hello waits behind other requests",
    file: "dist/api/websocket/messages.js",
    find: 'frame.lastIndexOf("hello", FIRST_FIELD_BYTES) >= 0',
    replace: "false",
    withinSeeds: 3,
    why: "clients that have lost their leases dial again while their hellos wait",
    by: /too many handshakes|did not recover/,
    overrides: fleet({ tls: false, load: 2.3, ttlMs: 60_000 }),
  },
  {
    name: "overload: a client abandons an accepted handshake",
    file: `${CLIENT}/connection/connection-attempt.js`,
    find: "isUnreached || this.#owner.onOverdue === undefined",
    replace: "true",
    withinSeeds: 3,
    why: "clients join the end of the queue again and again",
    overrides: fleet({ tls: false }),
  },
  {
    name: "overload: a node serves clients that have left",
    file: "dist/transport/fairness/handshakes.js",
    find: "if (handshake.hasLeft())",
    replace: "if (false)",
    withinSeeds: 3,
    why: "abandoned handshakes delay the clients that still wait",
    overrides: fleet({}),
  },
  {
    name: "overload: a large fleet has the pace of a small one",
    file: "dist/replica/features/monitoring/serving.js",
    find: "this.connections * pacePerConnectionMs",
    replace: "0",
    withinSeeds: 3,
    why: "probes and impatient handshakes take the time that the reconnects need",
    overrides: fleet({ tls: false }),
  },
  {
    name: "overload: handshakes are limited by count",
    file: "dist/transport/fairness/handshakes.js",
    find: "while (budget.take())",
    replace: "for (let count = 0; count < 32; count++)",
    withinSeeds: 3,
    why: "elections and heartbeat rounds advance by one step in each long iteration",
    overrides: fleet({}),
  },
  {
    name: "overload: a client doubts a node whose response is late",
    file: `${CLIENT}/connection/policy.js`,
    find: "this.#probes = 0;",
    replace: "this.#renewByMs = Math.min(this.#renewByMs, nowMs + 4000);",
    withinSeeds: 3,
    why: "a slow write makes the clients of a surviving node add handshakes",
    by: /although its node stayed up/,
    overrides: fleet({ tls: false }),
  },
  {
    name: "overload: displaced clients never return",
    file: `${CLIENT}/connection/placement.js`,
    find: "if (this.#link.isAtHome || nowMs < this.#returnAtMs)",
    replace: "if (true)",
    withinSeeds: 3,
    why: "repeated restarts pile the fleet up on one node",
    by: /piled up/,
    overrides: fleet({ fault: "killOften", load: 0.5, writes: "none" }),
  },
];
