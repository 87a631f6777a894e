/** Bugs in transactions that replace a tree of keys. */
import type { Bug } from "./bug.js";

const overrides = { workloads: ["replacer", "replacer"], upgrade: "none" } as const;
const common = { withinSeeds: 5, overrides };

export const KEY_BUGS: readonly Bug[] = [
  {
    ...common,
    name: "trees: a step that deletes a prefix ends locks",
    file: "dist/state/core/kv/txn.js",
    find: "endsLocks !== true",
    replace: "false",
    why: "a second client acquires a lock whose holder is still working",
    by: /ended the lock/,
  },
  {
    ...common,
    name: "trees: a recreated key is also reported as deleted",
    file: "dist/state/core/kv/planned-changes.js",
    find: "if (!this.#isRecreated(record))\n                    continue;",
    replace: "continue;",
    why: "live maps briefly lack keys that exist at every revision",
    by: /changed twice/,
  },
  {
    ...common,
    name: "trees: an append keeps a trailing slash",
    file: "dist/state/core/kv/append-prefix.js",
    find: "prefix.slice(0, end)",
    replace: "prefix",
    why: "a newcomer goes ahead of the holder of a fair lock",
    by: /lacks .*line/,
  },
];
