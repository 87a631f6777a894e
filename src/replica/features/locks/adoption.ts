/**
 * `lock.wait` can return the grant of a request that an aborted `lock.acquire` has created, for
 * example after `ALREADY_IN_LINE`. The node of the aborted call gives that grant back, at any later
 * time, unless the request's key has been written again (`lock.giveBack`).
 */
import type { Grant } from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import type { Proposer } from "../../kernel/proposals/proposal.js";

export function mayBeGivenBack({ machine }: ReplicaCore, { key }: Grant): boolean {
  const record = machine.state.kv.get(key);
  return record?.version === 1 && record.request?.extra.isPlainKey === false;
}

/** Writes the grant's key without changing it. */
export function adopt(core: ReplicaCore, { key }: Grant, proposer: Proposer): void {
  const put = { kind: "kv.put", key, value: "", keepValue: true, keepLease: true } as const;
  const refused = core.propose(put, null, proposer, true);
  if (refused !== null) proposer.failed(refused);
}
