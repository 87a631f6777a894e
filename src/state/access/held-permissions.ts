/** Whether users may still have what belongs to their leases: locks, waits, queue items. */
import type { ReplicatedState } from "../replicated-state.js";
import { FIRST_ID } from "./access.js";
import type { Need } from "./verbs.js";

/**
 * Which right to all of these names the user of the lease does not have (any more), for people;
 * null: none is missing. Leases from before rights were enforced may have no user: those are not
 * judged.
 */
export function missingPermission(
  { access, leases }: ReplicatedState,
  lease: string,
  need: Need,
  names: readonly string[],
): string | null {
  const id = leases.get(lease)?.user ?? 0;
  if (id < FIRST_ID) return null;
  const user = access.user(id);
  if (user === undefined) return "its user was removed";
  const mayAll = names.every(name => access.allows(user, need, `${name}/`, `${name}0`));
  return mayAll ? null : `user ${user.name} has no right to "${need.verb}" any more`;
}
