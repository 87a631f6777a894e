/** Bugs in sending the log on disk to a member that lags. */
import type { Bug } from "./bug.js";

export const CATCH_UP: readonly Bug[] = [
  {
    name: "catch-up: a leader sends entries only from memory",
    file: "dist/raft/replication/send.js",
    find: "core.stored.baseFor(id)",
    replace: "Infinity",
    withinSeeds: 1,
    why: "a member installs one snapshot after another for as long as the writes continue",
    by: /expected a member to catch up/,
    overrides: { scenario: "catchUp" },
  },
  {
    name: "catch-up: newer snapshots remove the log that a member needs next",
    file: "dist/storage/log-holds.js",
    find: "after < least ? after : least",
    replace: "least",
    withinSeeds: 1,
    why: "a member needs another snapshot as soon as it has installed the first",
    by: /expected a member to catch up/,
    overrides: { scenario: "catchUp" },
  },
];
