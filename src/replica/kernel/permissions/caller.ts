/** The built-in callers, which are not users. */
import type { Mutable } from "../../../base/mutable.js";
import { CLUSTER, LOCAL_ADMIN, NOBODY } from "../../../state/index.js";
import type { Caller, Failure } from "../../coordinator/index.js";

export function nobodyAt(address: string, failure?: Failure): Caller {
  const { user, credential } = NOBODY;
  const nobody: Mutable<Caller> = { user, credential, name: "", address, revision: 0 };
  if (failure !== undefined) nobody.failure = failure;
  return nobody;
}

export const localAdminAt = (address: string): Caller => ({
  ...LOCAL_ADMIN,
  name: "(local administrator)",
  address,
  revision: 0,
});

/** The caller for the cluster's own housekeeping commands, which need no permission. */
export const OF_CLUSTER: Caller = { ...CLUSTER, name: "(cluster)", address: "", revision: 0 };

export const UNKNOWN: Caller = nobodyAt("");
