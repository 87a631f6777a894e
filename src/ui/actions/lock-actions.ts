/** Actions on locks. */
import { type Holder, LIMITS, type WireForm, type WireResultOf } from "holdfast-protocol";
import { may } from "../access.js";
import { hf } from "../connection.js";
import { durationText, shown, type Text } from "../words.js";
import { type Action, named, type Said } from "./action.js";

type Rule = WireResultOf<"lock.inspect">["rule"];

/** The details of a grant that the dialogs display. */
export interface Grant {
  readonly name: Text;
  readonly key: Text;
  readonly owner: string;
  readonly ttlMs?: number | undefined;
  /** The owner of the first waiting request, if any. */
  readonly next?: string | undefined;
  readonly cannotBeNotified?: boolean | undefined;
  /** Whether only an immediate break has any effect. */
  readonly force?: boolean | undefined;
}

/** The gap between two checks for a pending break. */
const CHECK_EVERY_MS = 300;

export const mayBreak = (name: Text): boolean => may(["break", "write"], name);

export const grantOf = (
  name: Text,
  holder: WireForm<Holder>,
  next: WireForm<Holder> | undefined,
): Grant => ({
  name,
  key: holder.key,
  owner: ownerText(holder.owner),
  ttlMs: holder.ttlMs,
  cannotBeNotified: holder.cannotBeNotified,
  next: next === undefined ? undefined : ownerText(next.owner),
});

export const ownerText = (owner: Text | undefined): string =>
  owner === undefined || owner.length === 0 ? "the unnamed client" : shown(owner);

export const askToYield = ({ name, key, owner }: Grant): Action => ({
  title: "Ask to yield",
  name,
  effects: [
    `${owner} is asked to release the lock, and sees your name and reason.`,
    "The holder keeps the lock until it releases it. Programs may ignore the request.",
  ],
  verb: "Ask to yield",
  reason: "asked",
  run: async ({ by, why }) => {
    await hf().call("lock.yield", { key, ...named(by, why) });
    return `${owner} was asked to release the lock.`;
  },
});

export function breakLock(grant: Grant): Action {
  const { name, owner, next, ttlMs } = grant;
  const within = ttlMs === undefined ? "" : ` (${durationText(ttlMs)})`;
  return {
    title: "Break the lock",
    name,
    effects: [
      grant.cannotBeNotified === true
        ? `${owner} is an etcd client, which cannot be notified and keeps working after the break. Stop its process first.`
        : `${owner} is asked to release the lock and loses it after its lease's TTL${within}, unless you break the lock immediately.`,
      next === undefined ? "The lock is then free." : `The lock then passes to ${next}.`,
      "A frozen holder may still believe that it holds the lock when it resumes. Resources that check fencing tokens reject its writes.",
    ],
    verb: "Break the lock",
    reason: "wanted",
    isDangerous: true,
    fields: [
      {
        name: "force",
        label: "Break immediately, without asking the holder",
        kind: "flag",
        value: grant.force === true ? "yes" : "",
      },
    ],
    run: said => takeAway(grant, said),
  };
}

/**
 * A break with a grace period gets its response only when the grant has ended, which can take a
 * day. Until then, only the grant itself shows that the cluster has stored the break.
 */
async function takeAway({ key, owner }: Grant, { by, why, values }: Said): Promise<string> {
  const force = values["force"] === "yes";
  const stop = new AbortController();
  const { signal } = stop;
  const ended = hf()
    .call("lock.break", { key, force, ...named(by, why) }, { signal })
    .then(({ broken }) =>
      broken
        ? `${owner} no longer holds the lock.`
        : `${owner} released or lost this grant before the break took effect.`,
    );
  if (force) return ended;
  const pending = graceOfBreak(key, signal).then(
    ms => `${owner} was asked to release the lock, and loses it within ${durationText(ms)}.`,
  );
  // A stored break takes effect even if nobody waits for its response.
  return Promise.race([ended, pending]).finally(() => stop.abort());
}

/** Waits until a break of the grant is pending, and returns the rest of its grace period. */
async function graceOfBreak(key: Text, signal: AbortSignal): Promise<number> {
  for (;;) {
    await new Promise(resolve => setTimeout(resolve, CHECK_EVERY_MS));
    signal.throwIfAborted();
    // A failed check says nothing about the break, whose own call reports the outcome.
    const grant = await hf()
      .call("lock.check", { key }, { signal })
      .catch(() => null);
    if (grant?.asked?.breaks === true) return grant.asked.graceMs;
  }
}

export const configureLock = (name: Text, rule: Rule): Action => ({
  title: "Lock settings",
  name,
  effects: ["The settings apply to future grants. The current holder keeps the lock."],
  verb: "Save",
  fields: [
    {
      name: "lockDelayMs",
      label: "Lock delay, in seconds",
      kind: "number",
      value: String((rule.lockDelayMs ?? 0) / 1000),
      range: [0, LIMITS.lockDelayMaxMs / 1000],
      hint: "How long the lock stays unavailable after its holder's lease expires.",
    },
    {
      name: "maxHoldMs",
      label: "Maximum hold time, in seconds",
      kind: "number",
      value: String((rule.maxHoldMs ?? 0) / 1000),
      range: [0, LIMITS.holdMaxMs / 1000],
      hint: "Use 0 for no limit.",
    },
  ],
  run: async ({ values }) => {
    const ms = (field: string): number => Math.round(Number(values[field]) * 1000);
    const lockDelayMs = ms("lockDelayMs");
    await hf().call("lock.configure", { name, lockDelayMs, maxHoldMs: ms("maxHoldMs") });
    return "The settings were saved.";
  },
});
