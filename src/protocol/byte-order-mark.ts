/**
 * The rules for text that begins with a byte order mark (U+FEFF).
 *
 * Over msgpack, released nodes remove one leading mark from any text of more than 64 bytes. Locks
 * and keys exist under the resulting names, so every node must keep doing so for names. Otherwise,
 * two clients could hold the same lock through different nodes. Values lose the mark too, because
 * released TypeScript clients drop it when they read, and could never compare such a value. Current
 * clients send marked values as bytes. Other content keeps its mark.
 */

export const BYTE_ORDER_MARK = "\ufeff";
/** The mark's UTF-8, as a byte string. */
export const MARK_BYTES = "\xef\xbb\xbf";
/** Text of up to this many bytes keeps its mark. */
export const MAX_EXACT_BYTES = 64;

export const isValue = (field: string): boolean => field === "value" || field === "prevValue";

const OTHER_CONTENT = new Set([
  "error",
  "progress",
  "note",
  "output",
  "command",
  "description",
  "why",
]);

/** Whether the parameter `field` identifies nothing. A label is never content. */
export const isContent = (field: string): boolean => isValue(field) || OTHER_CONTENT.has(field);

/** Removes the mark that files from Windows begin with, and that `JSON.parse` rejects. */
export const withoutMark = (text: string): string =>
  text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text;

const ON_GRANTS = /^(lock|election|slot|job)\./;

/** Whether the operation's parameter `key` is the key of a lock request, which a node has named. */
export const takesGrantKey = (operation: string): boolean => ON_GRANTS.test(operation);
