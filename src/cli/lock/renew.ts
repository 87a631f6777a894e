/** Lengthens and renews the grant of `holdfast acquire`. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, HoldfastError } from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import { printable, textOf } from "../frame/output/table.js";
import { checkGrant, explainEnd, type Grant } from "../held/grant.js";

const RETRY_MS = 50;

type Deadline = {
  readonly reason: string;
  readonly inMs: number;
  readonly by?: unknown;
  readonly why?: unknown;
};

function endsEarly({ name }: Grant, ttlMs: number, deadline: Deadline): HoldfastError {
  const { reason, inMs, by, why } = deadline;
  const asker = by === undefined ? "" : ` by ${textOf(by)}`;
  const cause =
    reason === "overdue"
      ? "the lock's maxHoldMs is reached; use a shorter --ttl, or raise maxHoldMs"
      : `the lock is being broken${asker}${why === undefined ? "" : ` (${textOf(why)})`}`;
  const message =
    `CONDITION_FAILED: ${name} cannot be held for another ${formatDuration(ttlMs)}: ` +
    `the grant ends in ${formatDuration(inMs)}, because ${cause}`;
  const details = { reason, inMs };
  return new HoldfastError({ code: "CONDITION_FAILED", message: printable(message), details });
}

/**
 * Returns the TTL if the lock stays held for that long, and throws otherwise. Nothing tells the
 * holder to stop later, so a renewal that an earlier deadline cuts short must fail.
 */
export async function renewGrant(client: Client, grant: Grant): Promise<number> {
  const kept = await client.call("lease.keepalive", { lease: grant.lease }).catch(async error => {
    // The lock's history knows better why the grant has ended.
    if (explainEnd(error, grant) !== error) await checkGrant(client, grant);
    throw explainEnd(error, grant);
  });
  // The check comes second, because a keep-alive reports no deadline for a grant that has ended.
  await checkGrant(client, grant);
  if ("leases" in kept) throw new Error("a keep-alive for one lease returned several");
  const { ttlMs, deadlines = [] } = kept;
  const early = deadlines.find(({ inMs }) => inMs < ttlMs);
  if (early !== undefined) throw endsEarly(grant, ttlMs, early);
  return ttlMs;
}

/** Like `renewGrant`, after raising the lease's TTL to at least `ttlMs`. */
export async function lengthenGrant(
  client: Client,
  grant: Grant,
  ttlMs: number,
  signal: AbortSignal,
): Promise<number> {
  await client.call("lease.lengthen", { lease: grant.lease, ttlMs }, { signal }).catch(error => {
    throw explainEnd(error, grant);
  });
  // A follower can apply the new TTL before the leader does. A renewal with the old TTL does not
  // report the deadlines that fall within the new TTL.
  for (;;) {
    const renewedMs = await renewGrant(client, grant);
    if (renewedMs >= ttlMs) return renewedMs;
    await sleep(RETRY_MS, undefined, { signal });
  }
}
