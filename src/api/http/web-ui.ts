/**
 * Serves the web UI (src/ui) at `/ui`. The built files are read once and served from memory. They
 * contain no cluster data. The UI loads all cluster data over the WebSocket, with the permissions
 * of the person who is using the UI.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ApiContext } from "../context.js";
import { BuiltFiles } from "./built-files.js";
import { memberOrigins } from "./callers.js";
import { addManual } from "./manual.js";
import { namespacePathOf, pathOf } from "./path.js";
import { sendFailure } from "./unary-calls.js";

const PAGE = "/ui";

/**
 * Maps paths to files. The file names contain no content hash. During an upgrade,
 * different nodes serve different versions, so a hashed name from one node might not exist on
 * another node.
 */
const FILES: Readonly<Record<string, string>> = {
  [PAGE]: "page.html",
  [`${PAGE}/page.js`]: "page.js",
  [`${PAGE}/page.css`]: "page.css",
  [`${PAGE}/icon.svg`]: "icon.svg",
  [`${PAGE}/licenses`]: "LICENSES.md",
};

/** The web UI switches to another member when the current member is unreachable. */
const failoverOrigins = ({ coordinator }: ApiContext): string[] =>
  memberOrigins(coordinator.status().memberUrls ?? []).flatMap(origin => [
    origin,
    origin.replace(/^http/, "ws"),
  ]);

/** Adds the web UI and the manual. They link to each other, so a listener has both or neither. */
export function addWebUi(app: FastifyInstance, context: ApiContext): void {
  const files = new BuiltFiles();
  for (const [url, file] of Object.entries(FILES)) {
    const serve = (request: FastifyRequest, reply: FastifyReply): void => {
      // The page needs this path on other members, and a proxy may have changed its URL.
      const path = namespacePathOf(request.originalUrl);
      if (path !== "") void reply.header("holdfast-namespace-path", path);
      if (files.send(reply, `ui/${file}`, failoverOrigins(context))) return;
      const message = "this node was built without the web UI; run npm run build";
      sendFailure(context, reply, { code: "NOT_FOUND", message });
    };
    app.route({ method: ["GET", "HEAD"], url, handler: serve });
  }
  addManual(app, context, files);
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
export function showWebUi({ originalUrl }: FastifyRequest, reply: FastifyReply): void {
  // The address of a namespace need not end in a slash.
  const last = originalUrl.split("?", 1)[0]?.split("/").at(-1) ?? "";
  const folder = last === "" || namespacePathOf(originalUrl) === "" ? "" : `${last}/`;
  void reply.redirect(pathOf(originalUrl) === "/" ? `${folder}ui` : "../ui", 302);
}
