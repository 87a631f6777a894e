/**
 * Registers this node as a member of a new cluster, and waits for the other members to register.
 */
import { createHash } from "node:crypto";
import { ConfigurationError } from "../configuration-error.js";
import type { Registration, Registry } from "./registry.js";

export interface Joining {
  /** Resolves after `ms` milliseconds. */
  readonly wait: (ms: number) => Promise<void>;
  /** Logs a message. */
  readonly note: (level: "info" | "warn", message: string) => void;
}

const LOOK_EVERY_MS = 500;
const FIRST_BACKOFF_MS = 1_000;
const LONGEST_BACKOFF_MS = 30_000;

/**
 * Builds this node's registration. The registration is identical at every start, so that a restart
 * does not register the node twice.
 */
export function registrationOf(name: string, peerUrls: readonly string[]): Registration {
  const text = peerUrls.map(url => `${name}=${url}`).join(",");
  return { id: createHash("sha256").update(text).digest("hex").slice(0, 16), text };
}

interface Claims {
  readonly name: string;
  readonly urls: readonly string[];
}

function claimsOf({ text }: Registration): Claims {
  const pairs = text.split(",").map(part => part.trim());
  const urls = pairs.map(part => part.slice(part.indexOf("=") + 1));
  return { name: (pairs[0] ?? "").split("=", 1)[0] ?? "", urls };
}

/** Resolves with a value for `--initial-cluster`, once all members have registered. */
export async function join(registry: Registry, own: Registration, by: Joining): Promise<string> {
  const size = await patiently(by, () => registry.size());
  const before = await patiently(by, () => registry.registrations());
  if (before.every(({ id }) => id !== own.id)) {
    if (before.length >= size) throw isComplete(registry, before.slice(0, size));
    checkDifferent(registry, own, before);
    await patiently(by, () => registry.register(own));
  }
  for (let reported = -1; ; await by.wait(LOOK_EVERY_MS)) {
    const all = await patiently(by, () => registry.registrations());
    const members = all.slice(0, size);
    const others = members.filter(({ id }) => id !== own.id);
    if (others.length === size) throw isComplete(registry, members);
    checkDifferent(registry, own, others);
    if (others.length === size - 1 && members.length === size)
      return members.map(({ text }) => text).join(",");
    if (reported === members.length) continue;
    reported = members.length;
    const names = members.map(one => claimsOf(one).name).join(", ");
    by.note(
      "info",
      `waiting for ${size - reported} more members at ${registry.name}; so far: ${names}`,
    );
  }
}

function checkDifferent(
  registry: Registry,
  own: Registration,
  others: readonly Registration[],
): void {
  const { name, urls } = claimsOf(own);
  for (const other of others) {
    const theirs = claimsOf(other);
    const isSameUrl = theirs.urls.some(url => urls.includes(url));
    if (theirs.name !== name && !isSameUrl) continue;
    throw new ConfigurationError(
      `another node has registered at ${registry.name} as ${other.text}, which conflicts ` +
        `with ${own.text}; give each node a unique --name and --initial-advertise-peer-urls`,
    );
  }
}

function isComplete(registry: Registry, members: readonly Registration[]): ConfigurationError {
  const names = members.map(one => claimsOf(one).name).join(", ");
  return new ConfigurationError(
    `the cluster of ${members.length} at ${registry.name} is already complete with ${names}. ` +
      "Add this node with holdfast member add, or start a new cluster with a new URL",
  );
}

/** Retries `attempt` until it succeeds or fails with a ConfigurationError. */
export async function patiently<T>({ wait, note }: Joining, attempt: () => Promise<T>): Promise<T> {
  for (
    let backoffMs = FIRST_BACKOFF_MS;
    ;
    backoffMs = Math.min(2 * backoffMs, LONGEST_BACKOFF_MS)
  ) {
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof ConfigurationError) throw error;
      const why = error instanceof Error ? error.message : String(error);
      note("warn", `discovery: ${why}. Retrying in ${backoffMs / 1000} s`);
      await wait(backoffMs);
    }
  }
}
