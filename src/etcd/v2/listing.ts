/** Encodes the response to a read of a directory in steps, because it may list any number of keys. */
import { BYTES_PER_STEP, ITEMS_PER_STEP, joined, type Steps } from "../steps.js";
import type { V2Node } from "./node.js";

/** Returns the same text as `JSON.stringify` of the event. A long text is returned as bytes. */
export function* listingOf(top: V2Node): Steps<string | Buffer> {
  const parts: Buffer[] = [];
  let text = '{"action":"get","node":';
  let count = 0;
  function* write(node: V2Node): Steps<void> {
    if (++count % ITEMS_PER_STEP === 0 || text.length >= BYTES_PER_STEP) {
      parts.push(Buffer.from(text));
      text = "";
      yield;
    }
    if (node.nodes === undefined) {
      text += JSON.stringify(node);
      return;
    }
    // Quotes within a key are escaped, so the empty list cannot be confused with a part of a key.
    const [before, after] = JSON.stringify({ ...node, nodes: [] }).split('"nodes":[]');
    text += `${before}"nodes":[`;
    for (const [at, child] of node.nodes.entries()) {
      if (at > 0) text += ",";
      yield* write(child);
    }
    text += `]${after}`;
  }
  yield* write(top);
  text += "}\n";
  return parts.length === 0 ? text : yield* joined([...parts, Buffer.from(text)]);
}
