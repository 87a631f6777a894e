/** Decodes a JSON body, and skips the byte order mark that .NET writes before it. */
export function jsonText(body: Buffer): string {
  const hasMark = body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf;
  return body.toString("utf8", hasMark ? 3 : 0);
}
