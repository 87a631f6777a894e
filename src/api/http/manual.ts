/** Serves the manual at `/docs/`. Like the web UI's files, it contains no cluster data. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ApiContext } from "../context.js";
import type { BuiltFiles } from "./built-files.js";
import { pathOf } from "./path.js";
import { sendFailure } from "./unary-calls.js";

/**
 * Matches a file's or a folder's name. It excludes `..` and escapes, so that a path cannot leave
 * the manual. It excludes capitals, so that no file system offers one file under many names, each
 * of which would stay in memory.
 */
const NAME = /^[a-z0-9_-]+(?:\.[a-z0-9_-]+)*$/;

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
    const message = files.has("docs/index.html")
      ? "the manual has no such page; its contents are at /docs/"
      : "this node was built without the manual; run npm run build";
    sendFailure(context, reply, { code: "NOT_FOUND", message });
  };
  for (const url of ["/docs", "/docs/*"])
    app.route({ method: ["GET", "HEAD"], url, handler: serve });
}
