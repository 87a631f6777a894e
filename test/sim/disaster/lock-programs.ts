/** Programs that hold locks, lead an election, or observe it, with the TypeScript client. */
import type { Held } from "../../../clients/typescript/core/index.js";
import { oneOf } from "./choice.js";
import type { Program } from "./program.js";

const ELECTION = "boss";
const HOLD_MS = 500;

/**
 * A lock that the copy does not contain is protected only by the quiet time. Any other lock also
 * has old requests in its queue, which keep new holders out.
 */
export function chooseLock({ site, random }: Program): string {
  const newer = site.copies > 0 ? [`new${site.copies}`, `new${site.copies}`] : [];
  return oneOf(random, ["a", "b", ...newer]);
}

export const locker = (me: Program): Promise<void> =>
  me.repeat(async () => {
    await hold(me, await me.client.lock(chooseLock(me)).acquire());
    me.progressed("locks held");
  });

export const candidate = (me: Program): Promise<void> =>
  me.repeat(async () => {
    await hold(me, await me.client.election(ELECTION).campaign(me.sized(me.name)));
    me.progressed("elections won");
  });

/** Observes the election in a single loop, which must continue by itself after each disaster. */
export async function observer(me: Program): Promise<void> {
  const stop = new AbortController();
  const observe = async (): Promise<void> => {
    for await (const leader of me.client.election(ELECTION).observe({ signal: stop.signal }))
      if (leader !== null) me.progressed("leaders observed");
  };
  me.site.spawn(observe().catch(error => stop.signal.aborted || Promise.reject(error)));
  await me.untilOver();
  stop.abort();
}

async function hold(me: Program, held: Held): Promise<void> {
  const { name, token } = held;
  const holds = (): boolean => held.remainingMs > 0;
  const forget = me.site.beliefs.add({ who: me, name, token, holds });
  await me.workFor(HOLD_MS, holds);
  forget();
  await held.release();
}
