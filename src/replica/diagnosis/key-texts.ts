/** Describes the key, or the directory of sequenced keys, that has the name of an explanation. */
import { formatDuration, plural } from "holdfast-protocol";
import type { Bytes } from "../../base/ports.js";
import type { RelatedKey, RelatedKeys } from "../features/locks/related-keys.js";
import { shownText } from "./findings/words.js";

/** `isUsed` means that a lock, a queue, a job or a set has the same name. */
export function keysText(
  bytes: Bytes,
  name: string,
  { exact, sequenced }: RelatedKeys,
  isUsed: boolean,
): string {
  const said: string[] = [];
  const subject = (found: string): string => {
    if (found !== name) return `${shownText(bytes, found)} is`;
    return isUsed || said.length > 0 ? "This name is also" : "This name is";
  };
  if (exact?.requestFor !== undefined) {
    const lock = shownText(bytes, exact.requestFor.name);
    said.push(
      `${subject(exact.key)} the key of a request for the lock ${lock}, with ${leaseText(bytes, exact)}.`,
    );
  } else if (exact !== undefined) {
    said.push(
      `${subject(exact.key)} a key with ${leaseText(bytes, exact)}.`,
      "holdfast lock does not wait for this key.",
    );
  }
  const [first] = sequenced?.first ?? [];
  if (sequenced !== undefined && first !== undefined) {
    const { count, requestCount, more } = sequenced;
    const size = `${more ? "at least " : ""}${plural(count, "sequenced key")}`;
    const requests = requestCount === 0 ? "" : `, besides ${plural(requestCount, "lock request")}`;
    said.push(
      `${subject(sequenced.name)} a directory of ${size}${requests}.`,
      `The first key has ${leaseText(bytes, first)}.`,
      `holdfast lock does not wait for ${count === 1 ? "this key" : "these keys"}.`,
    );
  }
  return said.join(" ");
}

function leaseText(bytes: Bytes, { lease, ttlMs = 0, remainingMs, owner }: RelatedKey): string {
  if (lease === undefined) return "no lease";
  const of = owner === undefined ? "" : ` of ${shownText(bytes, owner)}`;
  const left = remainingMs === undefined ? "" : `, expires in ${formatDuration(remainingMs)}`;
  return `lease ${lease}${of} (TTL ${formatDuration(ttlMs)}${left})`;
}
