/** Shared by the workloads for lock features other than plain exclusive locks. */
import type { ErrorCode } from "holdfast-protocol";
import { type Held, HoldfastError, LockLostError } from "../../clients/typescript/core/index.js";
import type { SimClient } from "./client.js";
import { TAKING, tolerate, type Work } from "./work.js";

/** Also errors of requests that name an actor, or do not match the lock's settings. */
const TAKING_TURNS: readonly ErrorCode[] = [...TAKING, "ALREADY_IN_LINE"];

/** A holder works for a while, sometimes writes under its grant, and releases it or not. */
export async function workUnder(held: Held, me: SimClient, work: Work): Promise<void> {
  const forget = me.believe(held);
  try {
    await me.sleep(me.random.below(200));
    held.assertHeld();
    if (me.random.below(3) === 0) await guardedWrite(held, me, work);
    if (me.random.below(4) === 0) await me.sleep(me.random.below(400));
    const { heldToTheEnd } = await me.release(held);
    work.count(heldToTheEnd ? "turn ended" : "turn ended before");
  } catch (error) {
    tolerateLockErrors(error, me, work);
    if (error instanceof LockLostError && error.reason === "unproven") await me.sleep(me.marginMs);
  } finally {
    forget();
  }
}

export async function guardedWrite(held: Held, me: SimClient, work: Work): Promise<void> {
  const { truth } = me.cluster;
  const value = me.sized(`once:${me.name}:${work.nextNumber()}:${held.key}`);
  const key = `guarded/${held.name}`;
  const askedAt = truth.revision;
  try {
    const { revision } = await me.client.kv.put(key, value, { heldBy: held });
    truth.keys.acknowledged(key, value, revision, askedAt);
    work.count("guarded write in turn");
  } catch (error) {
    tolerate(error, work, value, me, ["NOT_HELD"]);
  }
}

/** The errors that any of these workloads may get. */
export function tolerateLockErrors(
  error: unknown,
  me: SimClient,
  work: Work,
  also: readonly ErrorCode[] = [],
): void {
  // Like a break, a stop can take the claim on a run from its holder at any time.
  if (error instanceof Error && error.name === "RunStoppedError") return;
  // A handler that waits for a call during an outage can outlive its claim.
  if (isStuck(error)) return;
  tolerate(error, work, null, me, [...TAKING_TURNS, ...also]);
}

export const isStuck = (error: unknown): boolean =>
  error instanceof Error && error.name === "StuckError";

export const isCode = (error: unknown, code: ErrorCode): error is HoldfastError =>
  error instanceof HoldfastError && error.code === code;
