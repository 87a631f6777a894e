/** The list of clients: each lease with the locks and items that it holds or waits for. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  AfterLease,
  AfterName,
  bytes,
  count,
  flag,
  Labels,
  LastKnown,
  Lease,
  LeaseTtlMs,
  marked,
  Name,
  Owner,
  RemainingMs,
  record,
  text,
} from "./fields.js";

const Tie = record({
  kind: Type.Union([
    Type.Literal("lock"),
    Type.Literal("election"),
    Type.Literal("job"),
    Type.Literal("queue"),
  ]),
  name: marked("name", bytes("The name of the lock, election, job or work queue.")),
  sinceMs: Type.Optional(
    count("How long the client has been holding or waiting. Absent if unknown."),
  ),
  token: Type.Optional(count("The token of the grant or claimed item.", 1)),
});

export const ClientListParams = record({
  name: Type.Optional(
    marked("name", bytes("Only clients that hold this lock or wait for it.", LIMITS.nameBytes, 1)),
  ),
  search: Type.Optional(text("Only clients whose owner contains this text, ignoring case.", 1)),
  after: Type.Optional(AfterLease),
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, 1_000)),
});
export const ClientListResult = record({
  clients: Type.Array(
    record({
      lease: Lease,
      owner: Type.Optional(Owner),
      labels: Type.Optional(Labels),
      ttlMs: LeaseTtlMs,
      remainingMs: Type.Optional(RemainingMs),
      aliveMs: Type.Optional(
        count("How long ago the client last renewed the lease. Absent if unknown."),
      ),
      holds: Type.Array(Tie, {
        description: "What the client holds: the first 100 entries that the caller may see.",
      }),
      waits: Type.Array(Tie, {
        description:
          "What the client is waiting for: the first 100 entries that the caller may see. For a work queue, the client is waiting for an item.",
      }),
    }),
    { description: "Sorted by lease, or in queue order when filtered by lock." },
  ),
  more: flag("Whether more results are available."),
  next: Type.Optional(
    marked(
      "plain",
      bytes("If `more` is true, pass this value as `after` to get the next page.", 16),
    ),
  ),
  lastKnown: Type.Optional(LastKnown),
});

export const ElectionListParams = record({
  prefix: Type.Optional(
    marked("prefix", bytes("Only elections whose names begin with this prefix.")),
  ),
  after: Type.Optional(AfterName),
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, 1_000)),
});
export const ElectionListResult = record({
  elections: Type.Array(
    record({
      name: Name,
      owner: Type.Optional(Owner),
      value: Type.Optional(bytes("The value that the leader publishes.", LIMITS.valueBytes)),
      sinceMs: Type.Optional(
        count("How long the leader has held the leadership. Absent if there is no leader."),
      ),
      aliveMs: Type.Optional(
        count("How long ago the leader last renewed its lease. Absent if unknown."),
      ),
      candidateCount: count("The number of waiting candidates."),
    }),
  ),
  more: flag("Whether more results are available."),
  lastKnown: Type.Optional(LastKnown),
});
