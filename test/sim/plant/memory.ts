/** Bugs in the mechanisms that keep a node within its memory. */
import type { Bug } from "./bug.js";

export const MEMORY: readonly Bug[] = [
  {
    name: "memory: a node applies entries however far its snapshot is behind",
    file: "dist/log/apply-queue.js",
    find: "this.#host.isPaused?.() === true",
    replace: "false",
    withinSeeds: 1,
    why: "the overwritten values fill the heap, and the snapshot is aborted",
    by: /entries during a snapshot/,
    overrides: { scenario: "shortMemory" },
  },
  {
    name: "memory: a start skips the entries that are only on disk",
    file: "dist/log/running-log.js",
    find: "storedUntil: recovered.stored.index",
    replace: "storedUntil: 0",
    withinSeeds: 1,
    why: "a node that starts from a long log lacks acknowledged writes",
    overrides: { scenario: "shortMemory" },
  },
  {
    name: "memory: a node keeps serving after it has discarded its state",
    file: "dist/replica/host/snapshots/old-state.js",
    find: "gate.closeForReload();",
    replace: "",
    withinSeeds: 1,
    why: "reads see an empty state",
    overrides: { scenario: "shortMemory" },
  },
];
