/** Bugs in the dedupe mode `latest`. */
import type { Bug } from "./bug.js";

const STATE = "dist/state/work-queue";
const overrides = { workloads: Array(3).fill("latest-values"), upgrade: "none" } as const;
const common = { withinSeeds: 5, overrides };

export const LATEST_BUGS: readonly Bug[] = [
  {
    ...common,
    name: "latest: a push sends its key to the end of the queue",
    file: `${STATE}/dedupe-keys.js`,
    find: "atMs <= wallTimeMs",
    replace: "item.groupPosition === 0",
    why: "a key that changes often never runs",
    by: /overtook|attempts|too early/,
  },
  {
    ...common,
    name: "latest: pushes postpone a key forever",
    file: `${STATE}/latest.js`,
    find: "item.pushedMs + maxDelayMs",
    replace: "state.clusterTimeMs + maxDelayMs",
    why: "a key that changes often never becomes due",
    by: /overtook/,
  },
  {
    ...common,
    name: "latest: a successor does not wait for the run",
    file: `${STATE}/changes.js`,
    find: "!isSuccessor(state, queue, item)",
    replace: "true",
    why: "a key runs twice at the same time",
    by: /two claims|has not been claimable/,
  },
  {
    ...common,
    name: "latest: a successor is not released",
    file: `${STATE}/latest.js`,
    find: 'next.group === "" &&',
    replace: "false &&",
    why: "the newest value never runs",
    by: /overtook|has a predecessor/,
  },
  {
    ...common,
    name: "latest: a successor inherits nothing",
    file: `${STATE}/changes.js`,
    find: "canBeRetriedIn(state, successor, waitMs)",
    replace: "false",
    why: "pushes defeat the delay of a returned item",
    by: /overtook|attempts|too early/,
  },
  {
    ...common,
    name: "latest: a cancelled run is retried",
    file: `${STATE}/queue-commands.js`,
    find: "isLatest(key)",
    replace: "false",
    why: "a cancelled value runs",
    by: /outdated value|cancelling/,
  },
  {
    ...common,
    name: "latest: a push leaves the dead item",
    file: `${STATE}/dedupe-keys.js`,
    find: 'isLatestPush(pushed, holder) ? "deleted" : "kept"',
    replace: '"kept"',
    why: "a requeue runs an outdated value",
    by: /outdated value|two claims/,
  },
  {
    ...common,
    name: "latest: a push replaces the dead item that blocks its group",
    file: `${STATE}/dedupe-keys.js`,
    find: "keepsPlace &&",
    replace: "false &&",
    why: "the rest of the group runs before the new value",
    by: /blocks the group/,
  },
  {
    ...common,
    name: "latest: drop-keys deletes the keys of this mode",
    file: `${STATE}/drop-keys.js`,
    find: "itemKey(queue.number, 1)",
    replace: "itemKey(queue.number, 2)",
    why: "the next push adds a second item",
    by: /is lost|two claims|outdated value/,
  },
  {
    ...common,
    name: "latest: snapshots lack the superseded claims",
    file: `${STATE}/snapshot.js`,
    find: 'from.count("supersededId")',
    replace: 'from.count("supersededId") * 0',
    why: "a restarted node retries an outdated value",
    overrides: { ...overrides, settings: { snapshotAfterBytes: 3_000, tailBytes: 2_000 } },
  },
];
