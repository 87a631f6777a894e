/** The paths of the OpenAPI document that are not generated from the registry. */
import { OPERATIONS } from "holdfast-protocol/schemas";
import { errorContent, errorResponses, idempotencyKey } from "./error-responses.js";
import { knownLeaseHeader } from "./known-lease.js";
import { jsonSchema } from "./schema-document.js";

type Json = Record<string, unknown>;

const content = (ref: string): Json => ({
  "application/json": { schema: { $ref: `#/components/schemas/${ref}` } },
});
const answer = (description: string, ref: string): Json => ({ description, content: content(ref) });
const raw = { "application/octet-stream": { schema: { type: "string", format: "binary" } } };

const key = {
  name: "key",
  in: "path",
  required: true,
  description: "The rest of the path, including slashes. It is percent-decoded once, into bytes.",
  schema: { type: "string" },
};
const header = (name: string, description: string): Json => ({
  name,
  in: "header",
  description,
  schema: { type: "string" },
});
const guard = [
  {
    name: "heldBy",
    in: "query",
    schema: { type: "string" },
    description: "The name of a lock or the key of a grant that must be held.",
  },
  {
    name: "token",
    in: "query",
    schema: { type: "integer" },
    description: "The fencing token, if heldBy is a lock name.",
  },
];

/** Lists an operation's parameters as query parameters, except those in `without`. */
function query(
  name: "kv.put" | "kv.append" | "kv.get" | "kv.range" | "kv.delete",
  without: string[],
): Json[] {
  return Object.entries(OPERATIONS[name].params.properties)
    .filter(([field]) => field !== "heldBy" && !without.includes(field))
    .map(([field, schema]) => ({ name: field, in: "query", schema: jsonSchema(schema) }));
}

const conditions = [
  header("If-Match", "`*`, or the revision in quotes."),
  header("If-None-Match", "`*`: create only."),
  ...guard,
];

const keyPath = {
  put: {
    operationId: "putKey",
    summary: "Writes a key; the body is the raw value.",
    parameters: [
      key,
      ...query("kv.put", ["key", "value", "keepValue"]),
      ...conditions,
      idempotencyKey,
      knownLeaseHeader,
    ],
    requestBody: { content: raw },
    responses: {
      "200": answer("Written.", "kv.put.result"),
      "201": answer("Created.", "kv.put.result"),
      ...errorResponses("kv.put"),
    },
  },
  get: {
    operationId: "getKey",
    summary:
      "Reads a key. Returns the record as JSON, or the raw value for Accept: application/octet-stream.",
    parameters: [
      key,
      ...query("kv.get", ["key"]),
      header(
        "If-None-Match",
        "A revision in quotes. The status is 304 if the key is still at that revision.",
      ),
    ],
    responses: {
      "200": { description: "The record.", content: { ...content("kv.get.result"), ...raw } },
      "304": { description: "Not changed since the revision in If-None-Match." },
      ...errorResponses("kv.get"),
    },
  },
  delete: {
    operationId: "deleteKey",
    summary: "Deletes a key.",
    parameters: [
      key,
      ...query("kv.delete", ["key", "prefix", "rangeEnd", "toEnd"]),
      ...conditions,
      idempotencyKey,
      knownLeaseHeader,
    ],
    responses: {
      "200": answer("The key was deleted or did not exist.", "kv.delete.result"),
      ...errorResponses("kv.delete"),
    },
  },
};

const appendPath = {
  post: {
    operationId: "appendKey",
    summary: "Creates the next sequenced key below a prefix; the body is the raw value.",
    parameters: [
      { ...key, name: "prefix" },
      ...query("kv.append", ["prefix", "value"]),
      ...guard,
      idempotencyKey,
      knownLeaseHeader,
    ],
    requestBody: { content: raw },
    responses: {
      "201": answer("Created. The Location header points to the new key.", "kv.append.result"),
      ...errorResponses("kv.append"),
    },
  },
};

const rangePath = {
  get: {
    operationId: "listKeys",
    summary: "Lists keys.",
    parameters: query("kv.range", []),
    responses: { "200": answer("The records.", "kv.range.result"), ...errorResponses("kv.range") },
  },
  delete: {
    operationId: "deleteKeys",
    summary: "Deletes all keys of a range.",
    parameters: [...query("kv.delete", []), ...conditions, idempotencyKey, knownLeaseHeader],
    responses: { "200": answer("Deleted.", "kv.delete.result"), ...errorResponses("kv.delete") },
  },
};

const plain = (operationId: string, summary: string, type = "application/json"): Json => ({
  get: {
    operationId,
    summary,
    responses: {
      "200": { description: summary, content: { [type]: {} } },
      "503": { description: "SHUTTING_DOWN", content: errorContent },
    },
  },
});

const probe = (operationId: string, summary: string, more: Json = {}): Json => ({
  get: {
    operationId,
    summary,
    ...more,
    responses: {
      "200": { description: summary, content: { "application/json": {} } },
      "503": { description: "UNAVAILABLE, SHUTTING_DOWN", content: errorContent },
    },
  },
});

export const resourcePaths = (): Record<string, Json> => ({
  "/v1/kv/{key}": keyPath,
  "/v1/kv/{prefix}/": appendPath,
  "/v1/kv": rangePath,
  "/v1/watch": {
    get: {
      operationId: "watch",
      summary: "Server-Sent Events; the id of a message is its revision.",
      parameters: [
        ...Object.entries(OPERATIONS["watch.start"].params.properties).map(([name, schema]) => ({
          name,
          in: "query",
          schema: jsonSchema(schema),
        })),
        header("Last-Event-ID", "Resume after this revision."),
      ],
      responses: {
        "200": {
          description: "A stream of events, until the connection closes.",
          content: { "text/event-stream": { schema: { type: "string" } } },
        },
        ...errorResponses("watch.start"),
      },
    },
  },
  "/v1/backup": {
    get: {
      operationId: "backup",
      summary: "The whole state as a file, for `holdfast backup restore`.",
      parameters: [
        {
          name: "local",
          in: "query",
          schema: { type: "boolean" },
          description: "Back up this node's local state, even without a majority.",
        },
        header("Holdfast-Confirm", "`true`: count the backup only at `POST /v1/backup/saved`."),
      ],
      responses: {
        "200": { description: "The file.", content: raw },
        "503": { description: "UNAVAILABLE, OVERLOADED, SHUTTING_DOWN", content: errorContent },
      },
    },
  },
  "/v1/backup/saved": {
    post: {
      operationId: "backupSaved",
      summary: "Records that a backup has been stored, for the diagnosis and the metrics.",
      responses: { "204": { description: "The time was recorded." } },
    },
  },
  "/health": probe("health", "200 while a leader can be confirmed within 1 s."),
  "/livez": plain("live", "200 while the process responds, even without a majority."),
  "/readyz": probe("ready", "200 when the node is healthy and has caught up.", {
    parameters: [
      {
        name: "linked",
        in: "query",
        schema: { type: "boolean" },
        description: "After a start, also wait up to a minute for a link to every voter.",
      },
    ],
  }),
  "/metrics": plain("metrics", "Prometheus' text format.", "text/plain"),
  "/version": plain("version", "The versions of the node and of the protocol."),
  "/v1/openapi.json": plain("openapi", "This document."),
});
