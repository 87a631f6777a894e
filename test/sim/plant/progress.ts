/** Bugs through which a call that waits for other clients holds something that they need. */
import type { Bug } from "./bug.js";

export const PROGRESS: readonly Bug[] = [
  {
    name: "progress: a write that only keeps its order counts as heavy",
    file: "dist/api/overload/calls.js",
    find: "isHeavy: isExpensiveWrite && cost.isOnlyLarge !== true",
    replace: "isHeavy: true",
    withinSeeds: 20,
    why: "lock requests fill the window, and the holder's writes and release are queued",
    by: /queues writes/,
    inDefaultMix: true,
  },
  {
    name: "progress: an expensive read keeps its memory after its response",
    file: "dist/replica/kernel/calls/call.js",
    find: "this.core.reads.expensive.release(this.expensive);",
    replace: ";",
    withinSeeds: 20,
    why: "the node's later listings are queued until they expire",
    by: /have reserved/,
  },
  {
    name: "progress: waits and streams use up a connection's calls",
    file: "dist/api/websocket/open-calls.js",
    find: "this.#counts[callClass] >= limit",
    replace: "this.#calls.size >= limit",
    withinSeeds: 3,
    why: "the node rejects a holder's keep-alives and releases",
    by: /used up a connection's calls/,
    overrides: { workloads: ["crowd+watcher+editor"], settings: { maxPendingPerConnection: 4 } },
  },
];
