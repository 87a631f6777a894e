/** Validates the parameters of an acquire and converts them to a command. */
import type { ParamsOf } from "holdfast-protocol";
import type { AcquireCommand } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import type { PendingCall } from "../../kernel/calls/call.js";
import { invalid } from "../../kernel/results/failure.js";
import { given } from "../../kernel/results/given.js";

export type AcquireParams = ParamsOf<"lock.acquire"> &
  Partial<Pick<ParamsOf<"election.campaign">, "value">>;

/** Returns the lock's name, or the first name if the request is for several locks. */
export const firstName = ({ name, names }: AcquireParams): string => name ?? names?.[0] ?? "";

export function acquireCommand(
  { core, context }: Pick<PendingCall<"lock.acquire">, "core" | "context">,
  params: AcquireParams,
): AcquireCommand {
  const { lease, ttlMs, waitMs, value, owner, labels, actor, names, mode, permits } = params;
  return {
    kind: "lock.acquire",
    name: firstName(params),
    ...(names === undefined || names.length < 2 ? {} : { names }),
    ...(permits !== undefined ? { mode: "permit", permits } : mode === undefined ? {} : { mode }),
    lease: lease ?? { id: core.generateLeaseId(context.namespace), ttlMs: ttlMs ?? 0 },
    ...given({ value, owner, labels, actor }),
    wait: (waitMs ?? 0) !== 0,
  };
}

/** Checks the rules that the schema cannot express. Returns null if the parameters are valid. */
export function invalidAcquire(params: ParamsOf<"lock.acquire">): Failure | null {
  const { name, names, mode, permits, lease, ttlMs } = params;
  if ((name === undefined) === (names === undefined))
    return invalid("name", "give either name (one lock) or names (several locks together)");
  const isShared = mode === "shared";
  if (names !== undefined && names.length > 1 && (isShared || permits !== undefined))
    return invalid(
      "names",
      "locks acquired with names are always exclusive; omit mode and permits",
    );
  if (permits !== undefined && mode !== undefined)
    return invalid("mode", "a semaphore has permits instead of a mode; omit mode");
  if ((lease === undefined) !== (ttlMs === undefined)) return null;
  return invalid(
    "lease",
    "give either lease (an existing lease) or ttlMs (to create a lease for this grant)",
  );
}
