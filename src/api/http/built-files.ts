/**
 * Serves the compressed files that the build writes for browsers: the web UI and the manual. A file
 * is read when it is first requested, and then stays in memory, outside the heap.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import type { FastifyReply } from "fastify";
import { addVary } from "./cross-origin.js";

/**
 * The possible locations of dist/cjs, depending on whether this code runs from the bundle, the
 * compiler's output or the sources.
 */
const FOLDERS = ["./", "../../cjs/", "../../../dist/cjs/"];

const TYPES: Readonly<Record<string, string>> = {
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  css: "text/css; charset=utf-8",
  json: "application/json",
  svg: "image/svg+xml",
  png: "image/png",
};

interface Packed {
  readonly gzip: Buffer;
  readonly etag: string;
  plain: Buffer | null;
}

/**
 * Returns the Content Security Policy, which forbids inline code and resources from other sites.
 * Scripts may connect to the page's own origin and to `origins`.
 */
const policy = (origins: readonly string[]): string =>
  [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    ["connect-src 'self'", ...origins].join(" "),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; ");

function describe(reply: FastifyReply, file: string, origins: readonly string[]): void {
  void reply
    .header("content-type", TYPES[file.replace(/.*\./, "")] ?? "text/plain; charset=utf-8")
    // The browser must revalidate, because the node may have been upgraded.
    .header("cache-control", "no-cache")
    .header("x-content-type-options", "nosniff")
    // Send no referrer, because the web UI's URLs contain lock names.
    .header("referrer-policy", "no-referrer")
    .header("content-security-policy", policy(origins));
}

export class BuiltFiles {
  readonly #read = new Map<string, Packed>();

  /**
   * Sends `file`, which is a path below dist/cjs that the caller has validated. Returns false, and
   * sends nothing, if the build wrote no such file.
   */
  send(reply: FastifyReply, file: string, origins: readonly string[] = []): boolean {
    const packed = this.#get(file);
    if (packed === null) return false;
    const { headers } = reply.request;
    describe(reply, file, origins);
    void reply.header("etag", packed.etag);
    addVary(reply, "accept-encoding");
    // A proxy that recompresses the file marks its tag as weak.
    if (headers["if-none-match"]?.includes(packed.etag)) void reply.code(304).send();
    else if (/\bgzip\b/.test(String(headers["accept-encoding"] ?? "")))
      void reply.header("content-encoding", "gzip").send(packed.gzip);
    else {
      packed.plain ??= gunzipSync(packed.gzip);
      void reply.send(packed.plain);
    }
    return true;
  }

  /** Like `send`, but sends the file's text with status 404, after `edit` has changed it. */
  sendAsNotFound(reply: FastifyReply, file: string, edit: (text: string) => string): boolean {
    const packed = this.#get(file);
    if (packed === null) return false;
    packed.plain ??= gunzipSync(packed.gzip);
    describe(reply, file, []);
    void reply.code(404).send(edit(packed.plain.toString()));
    return true;
  }

  /** Whether the build wrote `file`, which the caller has validated. */
  has(file: string): boolean {
    return this.#get(file) !== null;
  }

  #get(file: string): Packed | null {
    const known = this.#read.get(file);
    if (known !== undefined) return known;
    const path = FOLDERS.map(folder =>
      fileURLToPath(new URL(`${folder}${file}.gz`, import.meta.url)),
    ).find(one => existsSync(one));
    if (path === undefined) return null;
    const gzip = readFileSync(path);
    const hash = createHash("sha256").update(gzip).digest("base64url").slice(0, 22);
    const packed = { gzip, etag: `"${hash}"`, plain: null };
    this.#read.set(file, packed);
    return packed;
  }
}
