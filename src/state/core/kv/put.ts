/** Applies `kv.put` and `kv.append`. Both commands write a single key, so they need no plan. */

import type { Mutable } from "../../../base/mutable.js";
import type { CommandOf } from "../../kernel/command/command.js";
import type { CommandResult, Refusal } from "../../kernel/command/result.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { checkRoom, purposeOfRecord } from "../budget/room.js";
import { leaseCharge, recordGrowth } from "../budget/size.js";
import { addLease } from "../lease/lease-commands.js";
import { withoutTrailingSlash } from "./append-prefix.js";
import { checkLeaseRoom } from "./check.js";
import type { PutCommand } from "./command-types.js";
import type { PutResult } from "./declarations.js";
import { type PreparedPut, prepareAppend, preparePut } from "./prepare-put.js";
import { viewOf } from "./record.js";
import { putRecord } from "./write.js";

export function applyPut(state: ReplicatedState, command: PutCommand): CommandResult {
  const put = preparePut(state, command, null);
  if ("kind" in put) return put;
  return write(state, put) ?? putResult(put, command.prev === true);
}

export function applyAppend(state: ReplicatedState, given: CommandOf<"kv.append">): CommandResult {
  const command = withoutTrailingSlash(state, given);
  if (command.kind === "refused") return command;
  const revision = state.revision + 1;
  const key = state.keys.of(command.prefix, revision);
  const put = prepareAppend(state, command, key, null);
  if ("kind" in put) return put;
  return write(state, put) ?? { kind: "append", key, revision };
}

/** Writes the record, unless the lease or the state is full. */
function write(state: ReplicatedState, { prev, record, made }: PreparedPut): Refusal | null {
  const joined = record.lease === (prev?.lease ?? "") ? "" : record.lease;
  const more = recordGrowth(state, prev, record) + leaseCharge(state, made);
  const full =
    (joined === "" ? null : checkLeaseRoom(state, joined, 1)) ??
    checkRoom(state, purposeOfRecord(record), more);
  if (full !== null) return full;
  state.beginWrite();
  if (made !== null) addLease(state, made);
  putRecord(state, prev, record);
  return null;
}

export function putResult({ prev, record, made }: PreparedPut, wantsPrev: boolean): PutResult {
  // Use the record's key string, so that the command's copy can be freed.
  const { key, modRevision: revision } = record;
  const created = prev === undefined;
  const result: Mutable<PutResult> = { kind: "put", key, revision, created };
  if (made !== null) result.lease = made.id;
  if (wantsPrev && prev !== undefined) result.prev = viewOf(prev);
  return result;
}
