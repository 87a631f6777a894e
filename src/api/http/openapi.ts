/**
 * Generates the OpenAPI 3.1 document from the operations' schemas and the error table. Other
 * routes, such as the key resources, are described by hand in resource-paths.ts.
 */
import {
  ERRORS,
  NAMESPACE_PATH,
  OPERATION_NAMES,
  OPERATION_TABLE,
  type OperationName,
} from "holdfast-protocol";
import { OPERATIONS } from "holdfast-protocol/schemas";
import { errorResponses, idempotencyKey, keepsAnswers, requestNumber } from "./error-responses.js";
import { checksLease, knownLeaseHeader } from "./known-lease.js";
import { answersGet } from "./operations.js";
import { operationPath } from "./path.js";
import { resourcePaths } from "./resource-paths.js";
import { jsonSchema, SchemaComponents } from "./schema-document.js";

type Json = Record<string, unknown>;

const IN_NAMESPACE =
  "All keys and names are relative to the namespace. `kv.compact`, `role.grant` and " +
  "`role.revoke` fail there, and `/metrics` does not exist.";

const NAMESPACE_VARIABLE = {
  default: "example",
  description: "One or more segments, such as `staging/billing`. Do not encode the slashes.",
};

/** Tools use the first server, so a document that was fetched in a namespace lists no other. */
const serversOf = (namespacePath: string): Json[] =>
  namespacePath === ""
    ? [
        { url: "/", description: "The whole cluster." },
        {
          url: `${NAMESPACE_PATH}{namespace}`,
          description: IN_NAMESPACE,
          variables: { namespace: NAMESPACE_VARIABLE },
        },
      ]
    : [{ url: namespacePath, description: IN_NAMESPACE }];

/**
 * Returns a function that returns the document's text for a path such as `/ns/billing`, or for "".
 * All namespaces share one cached text, because any client can choose any namespace.
 */
export function openApiTexts(version: string): (namespacePath: string) => string {
  const texts = new Map<boolean, string>();
  return namespacePath => {
    const isInNamespace = namespacePath !== "";
    const text = texts.get(isInNamespace) ?? JSON.stringify(openApi(version, isInNamespace));
    texts.set(isInNamespace, text);
    return `${text.slice(0, -1)},"servers":${JSON.stringify(serversOf(namespacePath))}}`;
  };
}

/** Builds the document without its servers. It is about 200 KiB of JSON, and is not cached. */
export function openApi(version: string, isInNamespace = false): Json {
  const paths: Record<string, Json> = resourcePaths();
  if (isInNamespace) delete paths["/metrics"];
  const components = new SchemaComponents();
  // A shared type is named after the first operation that uses it. `kv.txn` shares types with other
  // operations, and is processed last so that those types are not named after `kv.txn`.
  const byName = OPERATION_NAMES.toSorted(
    (a, b) => Number(a === "kv.txn") - Number(b === "kv.txn"),
  );
  for (const name of byName) {
    const { params, result } = OPERATIONS[name];
    components.add(`${name}.params`, params);
    components.add(`${name}.result`, result);
  }
  for (const name of OPERATION_NAMES)
    paths[operationPath(name)] = { ...paths[operationPath(name)], ...pathItem(name) };
  const { schemas } = components;
  // Give each request body an explicit Go name. The default name would cause a collision, because
  // Go generators also use it for the type that holds an operation's headers and query parameters.
  for (const name of OPERATION_NAMES)
    schemas[`${name}.params`] = { ...schemas[`${name}.params`], "x-go-name": goName(name) };
  return {
    openapi: "3.1.0",
    info: {
      title: "Holdfast",
      version,
      description: "A distributed lock and sequencing service.",
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    // The empty entry allows anonymous access while access control is disabled. Without the other
    // entries, many generated clients could not send credentials.
    security: [{}, { bearerAuth: [] }, { basicAuth: [] }],
    paths,
    components: {
      securitySchemes: {
        bearerAuth: { type: "http", scheme: "bearer", description: "A user's token." },
        basicAuth: { type: "http", scheme: "basic", description: "A user name and password." },
      },
      schemas: { Error: errorSchema(), ...schemas },
    },
  };
}

/** Converts `lock.acquire` to `LockAcquireRequest`. */
const goName = (name: string): string =>
  `${name.replace(/(?:^|\.)(.)/g, (_all, first: string) => first.toUpperCase())}Request`;

function pathItem(name: OperationName): Json {
  const lease = checksLease(name) ? [knownLeaseHeader] : [];
  const post = {
    operationId: name,
    tags: [name.slice(0, name.indexOf("."))],
    summary: OPERATIONS[name].description,
    ...(keepsAnswers(name) ? { parameters: [idempotencyKey, ...requestNumber, ...lease] } : {}),
    requestBody: { content: json({ $ref: `#/components/schemas/${name}.params` }) },
    responses: responsesOf(name),
  };
  if (!answersGet(name)) return { post };
  const get = {
    operationId: `${name}.get`,
    tags: post.tags,
    summary: post.summary,
    parameters: queryParameters(name),
    responses: post.responses,
  };
  return { post, get };
}

const json = (schema: Json): Json => ({ "application/json": { schema } });

function responsesOf(name: OperationName): Json {
  const stream = OPERATION_TABLE[name].kind === "stream";
  const content = stream
    ? { "text/event-stream": { schema: { type: "string" } } }
    : json({ $ref: `#/components/schemas/${name}.result` });
  const responses: Json = {
    "200": {
      description: stream ? "A stream of events, until the connection closes." : "Done.",
      content,
    },
  };
  if (OPERATION_TABLE[name].wait === "pollable")
    responses["202"] = {
      description: "Still waiting. Send the request again with the same request ID.",
      content,
    };
  return { ...responses, ...errorResponses(name, ["INVALID_JSON"]) };
}

interface Form {
  readonly properties?: Readonly<Record<string, Json>>;
  readonly required?: readonly string[];
  readonly anyOf?: readonly Form[];
}

function queryParameters(name: OperationName): Json[] {
  const schema: Form = OPERATIONS[name].params as Form;
  const forms = schema.anyOf ?? [schema];
  const fields = new Map<string, Json>();
  for (const form of forms)
    for (const [field, inner] of Object.entries(form.properties ?? {})) fields.set(field, inner);
  return [...fields].map(([field, inner]) => ({
    name: field,
    in: "query",
    required: forms.every(form => form.required?.includes(field)),
    schema: jsonSchema(inner),
  }));
}

function errorSchema(): Json {
  return {
    type: "object",
    required: ["error"],
    properties: {
      error: {
        type: "object",
        required: ["code", "message", "retryable", "outcome", "requestId"],
        properties: {
          code: { type: "string", enum: Object.keys(ERRORS) },
          message: { type: "string" },
          retryable: { type: "boolean" },
          outcome: { type: "string", enum: ["not-applied", "unknown"] },
          requestId: { type: "string" },
          details: { type: "object" },
        },
      },
    },
  };
}
