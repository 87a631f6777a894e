/**
 * Serves `/new`, which creates a discovery token, like etcd's discovery service. The members of a
 * new cluster then find each other through the v2 keys below that token. The cluster size is stored
 * under a key that both v2 and v3 clients read.
 */
import { randomBytes } from "node:crypto";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { RequestError } from "../../api/calls/failure.js";
import type { ApiContext } from "../../api/context.js";
import { queryOf } from "../../api/http/path.js";
import { sendBug, sendFailure, type UnaryCalls } from "../../api/http/unary-calls.js";
import { backendOf } from "./backend.js";
import { V2Error } from "./errors.js";
import { keyRequestOf } from "./form.js";
import { write } from "./write.js";

const DEFAULT_SIZE = "3";
const MAX_MEMBERS = 1_000;

export function addDiscovery(app: FastifyInstance, context: ApiContext, calls: UnaryCalls): void {
  const answer = async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
    if (request.method === "GET") rejectForeignPage(request);
    const size = sizeIn(request);
    const token = randomBytes(16).toString("hex");
    const path = `/_etcd/registry/${token}/_config/size`;
    const form = { path, query: "prevExist=false", body: `value=${size}` };
    await write(backendOf(context, calls, reply), keyRequestOf({ method: "PUT", ...form }));
    const { protocol, headers } = request;
    void reply
      .header("content-type", "text/plain; charset=utf-8")
      .send(`${protocol}://${headers.host ?? "localhost"}/${token}`);
  };
  app.route({
    method: ["GET", "POST", "PUT"],
    url: "/new",
    handler: (request, reply) => {
      void answer(request, reply).catch((error: unknown) => {
        if (error instanceof RequestError) sendFailure(context, reply, error);
        else if (error instanceof V2Error) void reply.code(error.httpStatus).send(error.why);
        else sendBug(context, reply, error);
      });
    },
  });
}

/**
 * Rejects GET requests from web pages on other sites. An image or link on any website makes the
 * browser send a GET without an `Origin`, and each such GET would write a key. POST requests need
 * no check here, because a browser always sends an `Origin` with a POST and the server has already
 * checked that header.
 */
function rejectForeignPage({ headers }: FastifyRequest): void {
  const site = headers["sec-fetch-site"];
  if (site === "same-origin" || site === "none") return;
  // Sec-Fetch-Mode does not prove that a request is from a browser, because Node's `fetch` sends
  // that header too. Node's `fetch` does not send Sec-Fetch-Site.
  const isFromPage =
    site !== undefined ||
    headers.origin !== undefined ||
    (headers["user-agent"] ?? "").startsWith("Mozilla/");
  if (!isFromPage) return;
  throw new RequestError({
    code: "FORBIDDEN_ORIGIN",
    message:
      "any website can make a browser send this GET; create the token with curl or with a POST",
    details: { origin: (headers.origin ?? headers.referer ?? "").slice(0, 255) },
  });
}

function sizeIn({ originalUrl }: FastifyRequest): number {
  const text = queryOf(originalUrl).get("size") ?? DEFAULT_SIZE;
  const size = /^\d{1,4}$/.test(text) ? Number(text) : 0;
  if (size >= 1 && size <= MAX_MEMBERS) return size;
  throw new RequestError({
    code: "INVALID_PARAMETER",
    message: `size must be a number of members from 1 to ${MAX_MEMBERS}`,
    details: { parameter: "size" },
  });
}
