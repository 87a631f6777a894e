/** Describes the consumers of a budget, and how to make them smaller. */
import { plural } from "holdfast-protocol";
import { type ObservedState, viewWorkQueue } from "../../../state/index.js";
import { type Moment, quotedCommand, type Sees } from "../findings/finding.js";
import { commandText, shownText } from "../findings/words.js";
import type { Consumer, ConsumerKind } from "./consumers.js";

interface Texts {
  /** The noun for the objects that `Consumer.count` counts. */
  readonly noun: string;
  /** Precedes the objects if the consumer is only a part of them. */
  readonly part?: string;
  /** Precedes the name if it is an owner's name, which only administrators may see. */
  readonly owner?: string;
  /** `name` is "NAME" if the consumer is not a single object that the caller may see. */
  readonly advice?: (
    moment: Moment,
    name: string,
    consumer: Consumer,
    state: ObservedState,
  ) => string;
}

export const FORGET_JOBS =
  "Remove jobs that are no longer needed with holdfast job forget, which also takes --prefix.";
export const FEWER_RESPONSES =
  "Share one client in each process. Over HTTP, number the requests of long-lived processes, which must reuse their client IDs, and send an Idempotency-Key from short-lived processes. A response expires after 10 minutes.";

const MAX_COMMAND = 200;

/** Gives a complete command only for keys that seem to belong together, and that can be typed. */
function deleteKeys({ bytes }: Moment, _: string, { name, isPrefix, isMixed }: Consumer): string {
  const line = name === "" || isMixed === true ? null : commandText(bytes, ["del", name]);
  if (line === null || line.length > MAX_COMMAND)
    return "List the keys with holdfast range PREFIX --keys-only, and delete those that are no longer needed with holdfast del PREFIX --prefix.";
  return isPrefix
    ? `If none of these keys is needed any more, delete them with ${line} --prefix.`
    : `If the key is no longer needed, delete it with ${line}.`;
}

/** Offers `--all` last, because it also deletes the items that workers have yet to process. */
function shrinkQueue(moment: Moment, name: string, queue: Consumer, state: ObservedState): string {
  const purge = (flag: string): string => quotedCommand(moment, "queue", "purge", name, flag);
  if (queue.isPrefix || queue.name === "")
    return `Start more workers, or delete dead items with ${purge("--dead")}, or all items with --all. Add --prefix for many queues.`;
  const { dead, ...others } = viewWorkQueue(state, name).counts;
  return dead > Object.values(others).reduce((sum, count) => sum + count)
    ? `Most of the queue's items are dead. Fix the cause of their errors and requeue them, or delete them with ${purge("--dead")}.`
    : `Start more workers, or delete all items with ${purge("--all")} if none is needed any more.`;
}

const TEXTS: { readonly [Kind in ConsumerKind]: Texts } = {
  key: { noun: "key", advice: deleteKeys },
  lock: {
    noun: "lock request",
    advice: () =>
      "Find the owner with holdfast locks, stop that program, and revoke its leases with holdfast lease revoke --owned-by OWNER.",
  },
  waiters: { noun: "lock request" },
  queue: {
    noun: "queue",
    advice: shrinkQueue,
  },
  "dedupe-keys": {
    noun: "queue",
    part: "the dedupe keys of ",
    advice: (moment, name) =>
      `Push with a shorter dedupeMs. If duplicates of earlier pushes are acceptable, delete the keys with ${quotedCommand(moment, "queue", "drop-keys", name)}. Existing items can then no longer be found, cancelled or replaced by key.`,
  },
  "rated-tenants": {
    noun: "queue",
    part: "the tenants that only wait for their rate window in ",
    advice: (moment, name) =>
      `A tenant without items is stored until its rate window has passed. If a shorter window is acceptable, set it with ${quotedCommand(moment, "queue", "tenants", name)} --rate COUNT/WINDOW.`,
  },
  "configured-tenants": {
    noun: "queue",
    part: "the idle tenants with their own limits or pauses in ",
    advice: (moment, name) =>
      `Remove the settings that are no longer needed with ${quotedCommand(moment, "queue", "tenants", name)} --tenant TENANT --clear --resume.`,
  },
  sequence: {
    noun: "sequence",
    advice: () =>
      "List the sequences with holdfast seq --list, and delete unused ones with --drop.",
  },
  "sequence-keys": {
    noun: "sequence",
    part: "the keys of ",
    advice: (moment, name) =>
      `Request numbers with a shorter keepMs. If no earlier request will be retried, delete the keys with ${quotedCommand(moment, "sequence", "drop-keys", name)}, which keeps the next number.`,
  },
  job: {
    noun: "job",
    advice: () => FORGET_JOBS,
  },
  partitions: { noun: "partition set" },
  lease: {
    noun: "lease",
    owner: "with the owner",
    advice: () =>
      "List the leases with holdfast lease list, and revoke unused ones with holdfast lease revoke.",
  },
  response: {
    noun: "response",
    advice: () => FEWER_RESPONSES,
  },
  user: { noun: "user" },
  role: { noun: "role" },
  token: { noun: "token", owner: "of the user" },
  mute: { noun: "mute", owner: "by" },
  declaration: { noun: "declaration" },
};

/** Whether the caller may see the consumer's name. */
export function isNamed({ kind, name, isPrefix }: Consumer, sees: Sees): boolean {
  if (TEXTS[kind].owner !== undefined || kind === "user" || kind === "role")
    return sees({ kind: "user", name: "" });
  return sees({ kind: isPrefix || kind === "key" || kind === "lock" ? "prefix" : "queue", name });
}

export function consumerText({ bytes }: Moment, { kind, name, isPrefix, count }: Consumer): string {
  if (kind === "response") return "the responses that are stored for retries";
  const { noun, part = "", owner } = TEXTS[kind];
  const shown = shownText(bytes, name);
  if (name === "") return `${part}${plural(count, noun)}`;
  if (kind === "waiters" && !isPrefix) return `${plural(count, noun)} for the lock ${shown}`;
  if (owner !== undefined) return `${plural(count, noun)} ${owner} ${shown}`;
  return isPrefix
    ? `${part}${plural(count, noun)} with the prefix ${shown}`
    : `${part}the ${noun} ${shown}`;
}

/** Returns null if the budget's own advice applies. */
export function consumerAdvice(
  state: ObservedState,
  moment: Moment,
  consumer: Consumer,
): string | null {
  const { kind, name, isPrefix } = consumer;
  return (
    TEXTS[kind].advice?.(moment, isPrefix || name === "" ? "NAME" : name, consumer, state) ?? null
  );
}
