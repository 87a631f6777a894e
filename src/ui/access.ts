/**
 * Tracks the user's permissions, so that the web UI can hide actions that would fail. The node
 * still enforces the permissions.
 */

import { signal } from "@preact/signals";
import type { WireResultOf } from "holdfast-protocol";
import { codeOf, hasLeader, hf, logins, needsLogin } from "./connection.js";
import { PREFIX } from "./namespace.js";
import type { Text } from "./words.js";

type Permission = WireResultOf<"role.get">["permissions"][number];
export type Verb = Permission["verbs"][number];

interface Access {
  /** Absent if no user is logged in. */
  readonly user?: string;
  readonly mayAll: boolean;
  readonly permissions: readonly Permission[];
}

const NONE: Access = { mayAll: false, permissions: [] };
export const access = signal(NONE);
export const isAccessKnown = (): boolean => access.value !== NONE;

const encoder = new TextEncoder();
/** Converts text to a string with one character per byte, so that the strings sort in key order. */
export const keyText = (text: Text): string =>
  Array.from(typeof text === "string" ? encoder.encode(text) : text, byte =>
    String.fromCharCode(byte),
  ).join("");

/**
 * Returns the first key that sorts after all keys with `prefix`, or null if there is no such key.
 */
function endOf(prefix: string): string | null {
  const rest = prefix.replace(/\u00ff+$/, "");
  if (rest === "") return null;
  return rest.slice(0, -1) + String.fromCharCode(rest.charCodeAt(rest.length - 1) + 1);
}

function rangeOf({ key, prefix, rangeEnd, toEnd }: Permission): [string, string | null] {
  if (key === undefined) return [keyText(prefix ?? ""), endOf(keyText(prefix ?? ""))];
  const from = keyText(key);
  if (toEnd === true) return [from, null];
  return [from, rangeEnd === undefined ? `${from}\0` : keyText(rangeEnd)];
}

/**
 * Returns whether any of `verbs` is allowed on a lock, queue or job, that is, on all keys under
 * `NAME/`. Roles have full names, whereas `name` is relative to the namespace.
 */
export const may = (verbs: readonly Verb[], name: Text): boolean =>
  covers(verbs, `${PREFIX}${keyText(name)}/`, `${PREFIX}${keyText(name)}0`);

/** Without a leader, the permissions stay unknown. The web UI then lets the node decide a read. */
const isUnknownOr = (isAllowed: boolean): boolean => isAllowed || !isAccessKnown();

export const maySee = (name: Text): boolean =>
  isUnknownOr(may(["read", "write", "lock", "break", "work", "configure"], name));

export const mayRead = (key: Text): boolean =>
  isUnknownOr(covers(["read"], PREFIX + keyText(key), `${PREFIX}${keyText(key)}\0`));

interface Span {
  readonly prefix?: string;
  readonly key?: Text;
  readonly rangeEnd?: Text;
  readonly toEnd?: true;
}
const MAX_SPANS = 8;

/** Converts the result of `keyText` for a full name to the bytes of the relative name. */
const relativeKey = (text: string): Uint8Array =>
  Uint8Array.from(text.slice(PREFIX.length) || "\0", letter => letter.charCodeAt(0));

/** Returns the part of a permission's range that has the prefix `start`, or null if none has. */
function rangeBelow(start: string, permission: Permission): Span | null {
  const [from, to] = rangeOf(permission);
  const first = from > start ? from : start;
  if (!first.startsWith(start) || (to !== null && to <= first)) return null;
  const end = to?.startsWith(start) ? to : endOf(start);
  const key = relativeKey(first);
  return end?.startsWith(PREFIX) ? { key, rangeEnd: relativeKey(end) } : { key, toEnd: true };
}

/**
 * Returns `prefix` if the user may read all of its keys, and otherwise the first prefixes, ranges
 * and keys below it that the user may read. A read beyond them would be denied and audited.
 */
export function readableSpans(prefix: string): Span[] {
  const start = PREFIX + keyText(prefix);
  if (isUnknownOr(covers(["read"], start, endOf(start)))) return [{ prefix }];
  const spans = new Map<string | Permission, Span>();
  for (const permission of access.value.permissions) {
    const { verbs, key, prefix: granted = key, rangeEnd, toEnd } = permission;
    if (!verbs.includes("read")) continue;
    if (rangeEnd !== undefined || toEnd === true) {
      const range = rangeBelow(start, permission);
      if (range !== null) spans.set(permission, range);
      continue;
    }
    if (typeof granted !== "string" || !granted.startsWith(PREFIX + prefix)) continue;
    const name = granted.slice(PREFIX.length);
    if (key === undefined) spans.set(name, { prefix: name });
    else if (name !== "" && !spans.has(name)) spans.set(name, { key: name });
  }
  return [...spans.values()].slice(0, MAX_SPANS);
}

function covers(verbs: readonly Verb[], start: string, end: string | null): boolean {
  const { mayAll, permissions } = access.value;
  if (mayAll) return true;
  // No key is empty, so a range from the first possible key covers the empty prefix.
  let covered = start === "" ? "\0" : start;
  const ranges = permissions
    .filter(one => one.verbs.some(verb => verbs.includes(verb)))
    .map(rangeOf)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [from, to] of ranges) {
    if (from > covered) return false;
    if (to === null || (end !== null && to >= end)) return true;
    if (to > covered) covered = to;
  }
  return false;
}

async function readAccess(): Promise<Access> {
  const client = hf();
  const { mode } = await client.call("auth.status", {});
  const { user, roles } = await client.call("auth.whoami", {});
  const known = user === undefined ? {} : { user: String(user) };
  if (mode !== "on" || roles.includes("root")) return { ...known, mayAll: true, permissions: [] };
  const found = await Promise.all(roles.map(role => client.call("role.get", { role })));
  return { ...known, mayAll: false, permissions: found.flatMap(({ permissions }) => permissions) };
}

/** These reads need a leader. Without a leader, the user cannot make changes anyway. */
async function findOut(): Promise<void> {
  const login = logins.peek();
  if (!hasLeader.peek()) return;
  try {
    const found = await readAccess();
    if (login === logins.peek()) access.value = found;
  } catch (error) {
    if (login !== logins.peek()) return;
    if (codeOf(error) === "NOT_AUTHENTICATED") needsLogin.value = true;
    else setTimeout(() => void findOut(), 2_000);
  }
}

hasLeader.subscribe(() => void findOut());
logins.subscribe(() => {
  access.value = NONE;
  // The first result for the new user sets this again.
  hasLeader.value = false;
});
