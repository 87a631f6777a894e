/** Serves the manual at `/docs/`. Like the web UI's files, it contains no cluster data. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ApiContext } from "../context.js";
import type { BuiltFiles } from "./built-files.js";
import { addVary } from "./cross-origin.js";
import { pathOf } from "./path.js";
import { sendFailure } from "./unary-calls.js";

/**
 * Matches a file's or a folder's name. It excludes `..` and escapes, so that a path cannot leave
 * the manual. It excludes capitals, so that no file system offers one file under many names, each
 * of which would stay in memory.
 */
const NAME = /^[a-z0-9_-]+(?:\.[a-z0-9_-]+)*$/;

/** Each folder lengthens every link of the error page, so deeper paths get the error in JSON. */
const MAX_FOLDERS = 16;

/** Sends the error page to a browser. Returns false if nothing was sent. */
function showNotFound(reply: FastifyReply, files: BuiltFiles, path: string): boolean {
  addVary(reply, "accept");
  const folders = path.split("/").length - "/docs/".split("/").length;
  const isBrowser = /\btext\/html\b/.test(reply.request.headers.accept ?? "");
  if (!isBrowser || folders < 0 || folders > MAX_FOLDERS) return false;
  // The page's links are relative to /docs/, but the browser resolves them in the unknown folder.
  return files.sendAsNotFound(reply, "docs/not-found.html", html =>
    html.replace(/ (?:href|src)="(?!#)/g, `$&${"../".repeat(folders)}`),
  );
}

export function addManual(app: FastifyInstance, context: ApiContext, files: BuiltFiles): void {
  const serve = (request: FastifyRequest, reply: FastifyReply): void => {
    const path = pathOf(request.originalUrl);
    const file = path.slice(1).replace(/\/$/, "/index.html");
    const names = file.split("/");
    if (names.every(name => NAME.test(name))) {
      if (files.send(reply, file)) return;
      // A page's links need the slash. The URL is relative, because a proxy may add a path prefix.
      if (files.has(`${file}/index.html`)) return void reply.redirect(`${names.at(-1)}/`, 302);
    }
    if (showNotFound(reply, files, path)) return;
    const message = files.has("docs/index.html")
      ? "the manual has no such page; its contents are at /docs/"
      : "this node was built without the manual; run npm run build";
    sendFailure(context, reply, { code: "NOT_FOUND", message });
  };
  for (const url of ["/docs", "/docs/*"])
    app.route({ method: ["GET", "HEAD"], url, handler: serve });
}
