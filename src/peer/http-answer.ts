/**
 * The response to an HTTP client that connects to the peer port. The peer port is easily confused
 * with the client port, and simply closing the connection would not explain the mistake.
 */

const MESSAGE =
  "this is the cluster's peer port; clients must use a node's client URL, by default on port 2379";
const BODY = JSON.stringify({
  error: { code: "UNAVAILABLE", message: MESSAGE, retryable: false, outcome: "not-applied" },
});
const TEXT = [
  "HTTP/1.1 400 Bad Request",
  "content-type: application/json",
  `content-length: ${BODY.length}`,
  "connection: close",
  "",
  BODY,
].join("\r\n");

export const HTTP_ANSWER: Uint8Array = Uint8Array.from(TEXT, letter => letter.charCodeAt(0));

/**
 * Detects the start of an HTTP request, such as `GET `, `POST` or `PRI `. A valid frame cannot
 * start with these bytes, because as a frame length they would exceed every limit.
 */
export const isHttp = (head: Uint8Array): boolean =>
  head.subarray(0, 3).every(byte => byte >= 0x41 && byte <= 0x5a);
