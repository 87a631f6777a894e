/** Encodes a v2 event, whose values are text and may grow when they are escaped. */
import { jsonBody } from "../../api/http/json-body.js";
import type { V2Event } from "./node.js";

/** Returns the event as one line of JSON. A long line is returned as bytes. */
export function eventLine(event: V2Event): string | Buffer {
  const bytes = (event.node?.value?.length ?? 0) + (event.prevNode?.value?.length ?? 0);
  return jsonBody(event, bytes, "", "\n");
}
