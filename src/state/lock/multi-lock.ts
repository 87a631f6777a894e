/**
 * Metadata of a multi-lock grant (progress, yield requests, deadline) is stored on each of its
 * requests, one in each queue; these functions update all of them.
 */
import { assert } from "../../base/assert.js";
import type { Refusal } from "../command/result.js";
import { checkRoom } from "../kv/check.js";
import {
  type ActiveRequest,
  growth,
  isActiveRequest,
  type KvRecord,
  type LockRequestOptions,
} from "../kv/record.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";

/** The requests of a multi-lock, in their order; for any other request, the request itself. */
export function requestsOf(state: ReadonlyState, record: ActiveRequest): readonly ActiveRequest[] {
  const group = state.groupOf(record);
  if (group.length === 0) return [record];
  return group.map(key => {
    const request = state.kv.get(key);
    assert(isActiveRequest(request), "the requests of a multi-lock have one lease");
    return request;
  });
}

/**
 * Changes the metadata of all requests of these grants, or of none if there is no space for it.
 * `isNamed`: true for the request that the client named.
 */
export function updateAll(
  state: ReplicatedState,
  grants: readonly ActiveRequest[],
  update: (extra: LockRequestOptions, isNamed: boolean) => LockRequestOptions,
): Refusal | null {
  const next: KvRecord[] = [];
  let more = 0;
  for (const grant of grants) {
    for (const record of requestsOf(state, grant)) {
      const { request } = record;
      const extra = update(request.extra, record === grant);
      const changed = record.with({ request: request.with({ extra }) });
      more += growth(record, changed);
      next.push(changed);
    }
  }
  const full = checkRoom(state, more);
  if (full !== null) return full;
  state.bytes += more;
  for (const record of next) state.kv.set(record.key, record);
  return null;
}
