/** Headers that allow pages of other origins to read a response (CORS). */
import type { FastifyReply } from "fastify";

/** The response headers that scripts may read, in addition to the CORS-safelisted headers. */
const READABLE = [
  "ETag",
  "Location",
  "Retry-After",
  "Allow",
  "X-Holdfast-Create-Revision",
  "X-Holdfast-Mod-Revision",
  "X-Holdfast-Version",
  "X-Holdfast-Lease",
].join(", ");

/** The headers for every response to an allowed origin, including errors. */
export const sharedWith = (origin: string): Readonly<Record<string, string>> => ({
  "access-control-allow-origin": origin,
  "access-control-expose-headers": READABLE,
  vary: "origin",
});

/** Adds a request header to `Vary`, keeping the names that are already there. */
export function addVary(reply: FastifyReply, name: string): void {
  const before = reply.getHeader("vary");
  void reply.header("vary", before === undefined ? name : `${before}, ${name}`);
}

/** Responds to a browser's preflight request. */
export function preflight(reply: FastifyReply): void {
  void reply
    .code(204)
    .header("access-control-allow-methods", "GET, HEAD, PUT, POST, DELETE")
    .header(
      "access-control-allow-headers",
      "authorization, content-type, accept, if-match, if-none-match, idempotency-key, " +
        "last-event-id, holdfast-known-lease",
    )
    .header("access-control-max-age", "600")
    .send();
}

/**
 * Extracts the Origin header from the raw bytes of a request that Node could not parse, for example
 * because its headers were too long. Returns undefined if the header is absent.
 */
export const originIn = (received: unknown): string | undefined =>
  Buffer.isBuffer(received)
    ? /\r\norigin:[ \t]*([^\r\n]{1,255}?)[ \t]*\r\n/i.exec(received.toString("latin1"))?.[1]
    : undefined;
