/** Recognizes the keys of granted or waiting lock requests. Deleting one cancels the request. */
import { lockOfKey, type WireResultOf } from "holdfast-protocol";

export type ListedKey = Pick<
  WireResultOf<"kv.range">["records"][number],
  "key" | "createRevision" | "lease"
>;

/** Returns the name of the lock, or null if the key is ordinary data. */
export function lockOf({ key, createRevision, lease }: ListedKey): string | null {
  const text = typeof key === "string" ? key : Buffer.from(key).toString("utf8");
  return lockOfKey(text, createRevision, lease);
}
