/**
 * The rules for text that begins with a byte order mark (U+FEFF).
 *
 * Over msgpack, nodes up to 0.12.0 remove one leading mark from any text of more than 64 bytes.
 * Locks and keys exist under the resulting names, while other clients use the names with the mark.
 * Either reading would therefore give one name two locks, so clients and nodes reject such a name.
 * Bytes, and text with a second mark, mean the name with its mark on nodes of every release.
 *
 * A long value that is sent as text loses one mark, so that this node and a node of 0.12.0 store
 * the same value. The client libraries send marked values as bytes. Other content keeps its mark.
 */

export const BYTE_ORDER_MARK = "\ufeff";
/** The mark's UTF-8, as a byte string. */
export const MARK_BYTES = "\xef\xbb\xbf";
/** Text of up to this many bytes keeps its mark. */
export const MAX_EXACT_BYTES = 64;

/** The error message for such a name, after the name of the parameter. */
export const MARKED_NAME =
  `begins with a byte order mark (U+FEFF) and is longer than ${MAX_EXACT_BYTES} bytes, so clients ` +
  "could take it for two different names; remove the mark";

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
