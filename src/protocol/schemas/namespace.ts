/** Counting and deleting the objects of the namespace that a request's path selects. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { count, flag, marked, record } from "./fields.js";

const counts = {
  keys: count("Keys that are not lock requests."),
  locks: count("Locks, semaphores and elections that are held or requested."),
  lockSettings: count("Locks and semaphores that have been configured."),
  queues: count("Work queues, with their settings and dedupe keys."),
  items: count("Items of work queues, in any state."),
  jobs: count("Jobs that have a definition or a record of runs."),
  sequences: count("Sequences, with their keys."),
  partitionSets: count("Partition sets."),
  declarations: count("Declarations of what is normal for a lock or queue."),
  mutes: count("Mutes of findings."),
};

const InUse = record(
  {
    locks: count("Locks, semaphores and elections that are held, requested or in a lock delay."),
    runs: count("Runs of jobs that are in progress."),
    claims: count("Claimed items of work queues."),
    workers: count("Workers of partition sets."),
  },
  "Unless all of these are 0, `namespace.clear` needs `force`.",
);

/** A cursor contains a key in hex, and a few numbers. */
const cursor = (description: string) =>
  marked("plain", Type.String({ minLength: 1, maxLength: 2 * LIMITS.keyBytes + 64, description }));

export const NAMESPACE_OPERATIONS = {
  "namespace.inspect": {
    description: "Counts the objects in the request's namespace.",
    params: record({}),
    result: record({
      namespace: marked("plain", Type.String({ description: "The namespace, as in `ci/417`." })),
      counts: record(counts, "What `namespace.clear` would delete."),
      inUse: InUse,
    }),
    errors: [],
    needsNamespace: true,
  },
  "namespace.clear": {
    description: "Deletes one page of the objects in the request's namespace.",
    params: record({
      force: Type.Optional(flag("Also end locks, runs and claims, and remove workers from sets.")),
      cursor: Type.Optional(cursor("The `cursor` of the previous result.")),
    }),
    result: record({
      deleted: record(counts, "What this call has deleted."),
      cursor: Type.Optional(cursor("Pass this in the next call. Absent after the last page.")),
    }),
    errors: ["NAMESPACE_IN_USE", "CANCELLED"],
    needsNamespace: true,
  },
} as const;
