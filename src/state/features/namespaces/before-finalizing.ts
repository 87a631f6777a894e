/**
 * Before an upgrade is finalized, the proposing node checks a command of a namespace, and other
 * commands can be applied between that check and the command. These functions find the targets that
 * could reach outside in the meantime. They need a current state.
 */
import type { KvRecord } from "../../core/kv/record.js";
import { lastSegment, sequenceNumberOf } from "../../core/kv/sequence.js";
import { recordOf } from "../../core/lock/grant-status.js";
import type { GrantRef } from "../../kernel/command/command.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { claimsToStop } from "../jobs/stop.js";
import { checkEnding, type Target } from "./boundary.js";
import { ownsLease } from "./inside.js";

/** Whether the target could include a lock request outside, which only the log can check. */
export function mayReachOutside(state: ReadonlyState, prefix: string, target: Target): boolean {
  if ("grant" in target)
    return recordOf(state, target.grant) === undefined && mayAppear(state, target.grant);
  if (!("deletion" in target)) return false;
  // A range also covers the requests that are created before the command is applied.
  if (!("key" in target.deletion)) return true;
  const { key } = target.deletion;
  const record = state.kv.get(key);
  if (record === undefined) return mayAppear(state, { key });
  return checkEnding(state, prefix, record) !== null;
}

/** Whether a later request can have this token or key. An etcd client reuses its key. */
const mayAppear = ({ revision, leases }: ReadonlyState, grant: GrantRef): boolean =>
  "token" in grant
    ? grant.token > revision
    : sequenceNumberOf(grant.key) > revision || leases.has(grant.key.slice(lastSegment(grant.key)));

export function leasesEndedBy(state: ReadonlyState, target: Target): string[] {
  if ("lease" in target) return [target.lease];
  return recordsEndedBy(state, target).flatMap(record =>
    record !== undefined && ownsLease(state, record) ? [record.lease] : [],
  );
}

function recordsEndedBy(state: ReadonlyState, target: Target): readonly (KvRecord | undefined)[] {
  if ("stop" in target) return claimsToStop(state, target.stop);
  if ("grant" in target && target.ends) return [recordOf(state, target.grant)];
  if ("deletion" in target && "key" in target.deletion) return [state.kv.get(target.deletion.key)];
  return [];
}
