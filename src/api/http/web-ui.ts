/**
 * Serves the web UI (src/ui) at `/ui`. The built files are read once and served from memory. They
 * contain no cluster data. The UI loads all cluster data over the WebSocket, with the permissions
 * of the person who is using the UI.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ApiContext } from "../context.js";
import { memberOrigins } from "./callers.js";
import { addVary } from "./cross-origin.js";
import { pathOf } from "./path.js";
import { sendFailure } from "./unary-calls.js";

const PAGE = "/ui";

/**
 * Maps paths to files and content types. The file names contain no content hash. During an upgrade,
 * different nodes serve different versions, so a hashed name from one node might not exist on
 * another node.
 */
const FILES: Readonly<Record<string, readonly [file: string, type: string]>> = {
  [PAGE]: ["page.html", "text/html; charset=utf-8"],
  [`${PAGE}/page.js`]: ["page.js", "text/javascript; charset=utf-8"],
  [`${PAGE}/page.css`]: ["page.css", "text/css; charset=utf-8"],
  [`${PAGE}/icon.svg`]: ["icon.svg", "image/svg+xml"],
  [`${PAGE}/licenses`]: ["LICENSES.md", "text/plain; charset=utf-8"],
};

/**
 * The possible locations of the files, depending on whether this code runs from the bundle, the
 * compiler's output or the sources.
 */
const FOLDERS = ["./ui/", "../../cjs/ui/", "../../../dist/cjs/ui/"];

interface Packed {
  readonly gzip: Buffer;
  readonly etag: string;
  plain: Buffer | null;
}

class WebUiFiles {
  readonly #read = new Map<string, Packed>();

  /** Returns null if the web UI was not built. */
  get(file: string): Packed | null {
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

/**
 * Returns the Content Security Policy, which forbids inline code and resources from other sites.
 * The policy allows connections to all members, because the web UI switches to another member when
 * the current member is unreachable.
 */
function policy({ coordinator }: ApiContext): string {
  const members = memberOrigins(coordinator.status().memberUrls ?? []).flatMap(origin => [
    origin,
    origin.replace(/^http/, "ws"),
  ]);
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    ["connect-src 'self'", ...members].join(" "),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; ");
}

export function addWebUi(app: FastifyInstance, context: ApiContext): void {
  const files = new WebUiFiles();
  const serve = (request: FastifyRequest, reply: FastifyReply): void => {
    const [file, type] = FILES[pathOf(request.originalUrl)] ?? ["", ""];
    const packed = files.get(file);
    if (packed === null) {
      const message = "this node was built without the web UI; run npm run build";
      sendFailure(context, reply, { code: "NOT_FOUND", message });
      return;
    }
    void reply
      .header("content-type", type)
      // The browser must revalidate, because the node may have been upgraded.
      .header("cache-control", "no-cache")
      .header("etag", packed.etag)
      .header("x-content-type-options", "nosniff")
      // Send no referrer, because the web UI's URLs contain lock names.
      .header("referrer-policy", "no-referrer")
      .header("content-security-policy", policy(context));
    addVary(reply, "accept-encoding");
    if (request.headers["if-none-match"] === packed.etag) return void reply.code(304).send();
    if (/\bgzip\b/.test(String(request.headers["accept-encoding"] ?? "")))
      return void reply.header("content-encoding", "gzip").send(packed.gzip);
    packed.plain ??= gunzipSync(packed.gzip);
    void reply.send(packed.plain);
  };
  for (const url of Object.keys(FILES)) app.route({ method: ["GET", "HEAD"], url, handler: serve });
}

/**
 * Whether the request is from a browser that has opened the node's address. A browser is recognized
 * by the fact that it asks for HTML.
 */
export const isVisit = ({ method, originalUrl, headers }: FastifyRequest): boolean =>
  method === "GET" &&
  (pathOf(originalUrl) === "/" || pathOf(originalUrl) === `${PAGE}/`) &&
  /\btext\/html\b/.test(headers.accept ?? "");

/** Redirects with a relative URL, because a proxy may serve the node under a path prefix. */
export const showWebUi = ({ originalUrl }: FastifyRequest, reply: FastifyReply): void =>
  void reply.redirect(pathOf(originalUrl) === "/" ? "ui" : "../ui", 302);
