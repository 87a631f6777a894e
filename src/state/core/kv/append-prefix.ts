/**
 * Makes `line` and `line/` name one line of sequenced keys. A slash sorts before every digit, so a
 * key below `line//` would be listed ahead of all earlier keys below `line/`.
 */
import type { PrivateLease } from "../../kernel/command/command.js";
import type { Refusal } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { invalidBecause } from "./check.js";

interface Append {
  readonly prefix: string;
  readonly lease?: string | PrivateLease;
}

/** Removes all trailing slashes. The prefix "/" stays, because a prefix cannot be empty. */
export function appendPrefixOf(prefix: string, format: number): string {
  if (format < SINCE.appendIgnoresSlash) return prefix;
  let end = prefix.length;
  while (end > 1 && prefix[end - 1] === "/") end--;
  return prefix.slice(0, end);
}

/**
 * Returns the append with the prefix that its key gets. On an existing lease, the prefix is also a
 * lock's name. The locks `line` and `line/` differ, so such an append is rejected instead of being
 * moved to the other lock.
 */
export function withoutTrailingSlash<Given extends Append>(
  state: ReplicatedState,
  append: Given,
): Given | Refusal {
  const prefix = appendPrefixOf(append.prefix, state.applying.format);
  if (prefix.length === append.prefix.length) return append;
  if (typeof append.lease !== "string") return { ...append, prefix };
  return invalidBecause(
    "prefix",
    `with a lease, the prefix is a lock's name and must not end in a slash; use "${prefix}"`,
  );
}
