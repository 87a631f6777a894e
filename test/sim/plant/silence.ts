/** Bugs that keep a client at a node which has failed without closing its connections. */
import type { Bug } from "./bug.js";

const CLIENT = "clients/typescript/dist/core";
const COMMON = { withinSeeds: 2, by: /does not work again/ };

export const SILENCE: readonly Bug[] = [
  {
    ...COMMON,
    name: "silence: a client stops probing after one response",
    file: `${CLIENT}/connection/prober.js`,
    find: "if (!client.isBusy())",
    replace: "if (true)",
    why: "a watcher never notices that its node's host has vanished",
    overrides: { fleet: { silent: "vanish" } },
  },
  {
    ...COMMON,
    name: "silence: a node without a leader says that it is serving",
    file: "dist/replica/features/monitoring/serving.js",
    find: "nowMs - this.#leaderlessSinceMs < this.#unitMs / 2",
    replace: "true",
    why: "the clients of a cut-off node stay there",
    overrides: { fleet: { silent: "isolate" } },
  },
];
