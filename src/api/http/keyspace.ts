/**
 * Serves keys as HTTP resources. The path is the key, the body is the value, and the entity tag is
 * the revision.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { KeyRecord, OperationName } from "holdfast-protocol";
import { RequestError } from "../calls/failure.js";
import type { Params } from "../calls/validation.js";
import type { ApiContext } from "../context.js";
import { addVary } from "./cross-origin.js";
import { encodeBytes, endsInSlash, KEY_ROUTE, keyOf, namespacePathOf, queryOf } from "./path.js";
import { etagOf, isNotModified, withPreconditions } from "./preconditions.js";
import { paramsFrom } from "./query.js";
import { keyedId } from "./request-id.js";
import { beginCall, sendResult, type UnaryCalls } from "./unary-calls.js";

const RAW_TYPE = "application/octet-stream";

export function addKeyspace(
  app: FastifyInstance,
  context: ApiContext,
  unaryCalls: UnaryCalls,
): void {
  const keyspace = new Keyspace(context, unaryCalls);
  const answer =
    (name: OperationName, answered: (request: FastifyRequest, reply: FastifyReply) => void) =>
    (request: FastifyRequest, reply: FastifyReply): void =>
      beginCall(context, name, reply, () => answered(request, reply));
  const put = answer("kv.put", (request, reply) => keyspace.put(request, reply));
  const append = answer("kv.append", (request, reply) => keyspace.append(request, reply));
  const get = answer("kv.get", (request, reply) => keyspace.get(request, reply));
  const list = answer("kv.range", (request, reply) => keyspace.list(request, reply));
  const deleteKey = answer("kv.delete", (request, reply) => keyspace.deleteKey(request, reply));
  const deleteRange = answer("kv.delete", (request, reply) => keyspace.deleteRange(request, reply));
  app.put(KEY_ROUTE, put);
  app.post(KEY_ROUTE, append);
  app.delete(KEY_ROUTE, deleteKey);
  app.route({ method: ["GET", "HEAD"], url: KEY_ROUTE, handler: get });
  app.route({ method: ["GET", "HEAD"], url: "/v1/kv", handler: list });
  app.delete("/v1/kv", deleteRange);
}

const invalid = (parameter: string, message: string): RequestError =>
  new RequestError({ code: "INVALID_PARAMETER", message, details: { parameter } });

/**
 * Reads the query parameters, and combines the parameters `heldBy` and `token`. The fields listed
 * in `taken` come from the path or the body, so they are not allowed in the query.
 */
function queryParams(name: OperationName, request: FastifyRequest, taken: string[]): Params {
  const query = queryOf(request.originalUrl);
  for (const field of taken)
    if (query.has(field))
      throw new RequestError({
        code: "UNKNOWN_FIELD",
        message: `unexpected query parameter ${field}: it is taken from the path or the body`,
        details: { field },
      });
  const guard = query.get("heldBy");
  const token = query.get("token");
  query.delete("heldBy");
  if (guard !== undefined) query.delete("token");
  const params = paramsFrom(name, query);
  if (guard === undefined) return params;
  if (token === undefined) return { ...params, heldBy: { key: guard } };
  if (!/^\d{1,16}$/.test(token)) throw invalid("token", "token must be an integer");
  return { ...params, heldBy: { name: guard, token: Number(token) } };
}

class Keyspace {
  readonly #context: ApiContext;
  readonly #unaryCalls: UnaryCalls;

  constructor(context: ApiContext, unaryCalls: UnaryCalls) {
    this.#context = context;
    this.#unaryCalls = unaryCalls;
  }

  put(request: FastifyRequest, reply: FastifyReply): void {
    const params = this.#guarded(
      request,
      queryParams("kv.put", request, ["key", "value", "keepValue"]),
    );
    const whole = { ...params, key: keyOf(request.originalUrl), value: rawBody(request) };
    this.#unaryCalls.run("kv.put", whole, keyedId("kv.put", request), reply, result => {
      void reply.header("etag", etagOf(result.revision));
      this.#send(reply, result.created ? 201 : 200, result);
    });
  }

  append(request: FastifyRequest, reply: FastifyReply): void {
    if (!endsInSlash(request.originalUrl)) {
      reply.callNotFound();
      return;
    }
    const params = queryParams("kv.append", request, ["prefix", "value"]);
    const prefix = keyOf(request.originalUrl).slice(0, -1);
    const whole = { ...params, prefix, value: rawBody(request) };
    this.#unaryCalls.run("kv.append", whole, keyedId("kv.append", request), reply, result => {
      void reply
        .header("etag", etagOf(result.revision))
        .header(
          "location",
          `${namespacePathOf(request.originalUrl)}/v1/kv/${encodeBytes(result.key)}`,
        );
      this.#send(reply, 201, result);
    });
  }

  get(request: FastifyRequest, reply: FastifyReply): void {
    const params = {
      ...queryParams("kv.get", request, ["key"]),
      key: keyOf(request.originalUrl),
    };
    const form = wantsRaw(request) ? "raw" : "json";
    this.#unaryCalls.run("kv.get", params, null, reply, record => {
      const { modRevision } = record;
      void reply.header("etag", etagOf(modRevision, form));
      addVary(reply, "accept");
      const { revision } = this.#context.coordinator.position();
      if (isNotModified(request.headers, record, form, revision))
        return void reply.code(304).send();
      if (form === "raw") return this.#sendRaw(reply, record);
      this.#send(reply, 200, record);
    });
  }

  deleteKey(request: FastifyRequest, reply: FastifyReply): void {
    const params = this.#guarded(
      request,
      queryParams("kv.delete", request, ["key", "prefix", "rangeEnd", "toEnd"]),
    );
    this.#delete({ ...params, key: keyOf(request.originalUrl) }, request, reply);
  }

  deleteRange(request: FastifyRequest, reply: FastifyReply): void {
    const params = this.#guarded(request, queryParams("kv.delete", request, []));
    this.#delete(params, request, reply);
  }

  list(request: FastifyRequest, reply: FastifyReply): void {
    const params = paramsFrom("kv.range", queryOf(request.originalUrl));
    this.#unaryCalls.run("kv.range", params, null, reply, result => this.#send(reply, 200, result));
  }

  #guarded({ headers }: FastifyRequest, params: Params): Params {
    return withPreconditions(headers, params, this.#context.coordinator.position().revision);
  }

  #delete(params: Params, request: FastifyRequest, reply: FastifyReply): void {
    this.#unaryCalls.run("kv.delete", params, keyedId("kv.delete", request), reply, result =>
      this.#send(reply, 200, result),
    );
  }

  #send(reply: FastifyReply, status: number, result: object): void {
    sendResult(this.#context, reply, status, result);
  }

  #sendRaw(reply: FastifyReply, record: KeyRecord): void {
    const { value, lease, createRevision, modRevision, version } = record;
    void reply
      .header("x-holdfast-create-revision", createRevision)
      .header("x-holdfast-mod-revision", modRevision)
      .header("x-holdfast-version", version);
    if (lease !== undefined) void reply.header("x-holdfast-lease", lease);
    void reply.header("content-type", RAW_TYPE).send(Buffer.from(value, "latin1"));
  }
}

const wantsRaw = ({ headers }: FastifyRequest): boolean =>
  (headers.accept ?? "").split(",").some(range => range.split(";")[0]?.trim() === RAW_TYPE);

/** Returns the body as a byte string. Fastify represents an empty body as undefined. */
const rawBody = ({ body }: FastifyRequest): string =>
  body === undefined ? "" : (body as Buffer).toString("latin1");
