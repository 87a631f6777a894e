/**
 * Checks the OpenAPI document: its parts follow OpenAPI 3.1, its schemas compile, and they accept
 * and refuse the same parameters as the node.
 */

import { OPERATION_NAMES, OPERATION_TABLE } from "holdfast-protocol";
import { Compile } from "typebox/schema";
import { describe, expect, test } from "vitest";
import { checkedOperations } from "../../src/api/calls/validation.js";
import { openApi } from "../../src/api/http/openapi.js";
import { EXAMPLES, isPlain } from "./operation-examples.js";

interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly schema: object;
}
interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Readonly<Record<string, object>> };
  readonly responses: Readonly<
    Record<
      string,
      { readonly description: string; readonly content?: Readonly<Record<string, object>> }
    >
  >;
}
interface Document {
  readonly openapi: string;
  readonly info: { readonly title: string; readonly version: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
}

const document = openApi("1.2.3") as unknown as Document;
const { components } = document;
const METHODS = ["get", "put", "post", "delete"];

const operations = Object.entries(document.paths).flatMap(([path, item]) =>
  Object.entries(item).map(([method, operation]) => ({ path, method, operation })),
);

/** The rules of OpenAPI 3.1 that an operation violates. */
function faults(path: string, method: string, operation: Operation): string[] {
  const found: string[] = [];
  const fault = (holds: boolean, what: string): void => {
    if (!holds) found.push(`${method} ${path}: ${what}`);
  };
  const { parameters = [], requestBody, responses, operationId, summary } = operation;
  fault(path.startsWith("/"), "the path begins with a slash");
  fault(METHODS.includes(method), "the method is one that a path item has");
  fault(/^[A-Za-z.]+$/.test(operationId) && summary !== "", "it has an id and a summary");
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
  const declared = parameters.filter(one => one.in === "path").map(({ name }) => name);
  fault(declared.join() === inPath.join(), "what is in the path's braces is declared");
  for (const one of parameters) {
    fault(["path", "query", "header"].includes(one.in), `${one.name} stands somewhere`);
    fault(one.in !== "path" || one.required === true, `${one.name} in the path is required`);
    fault(typeof one.schema === "object", `${one.name} has a schema`);
  }
  const places = parameters.map(({ name, in: place }) => `${place} ${name}`);
  fault(new Set(places).size === places.length, "no parameter is declared twice");
  fault(requestBody === undefined || method !== "get", "a GET has no body");
  fault(requestBody === undefined || "content" in requestBody, "a body has a content");
  fault(Object.keys(responses).length > 0, "it has a response");
  for (const [status, { description, content = {} }] of Object.entries(responses)) {
    fault(/^[2345]\d\d$/.test(status) && description !== "", `${status} has a description`);
    for (const type of Object.keys(content))
      fault(/^\w+\/[\w.-]+$/.test(type), `${type} is a type`);
  }
  return found;
}

const schemaOf = (ref: string) => Compile({ $ref: `#/components/schemas/${ref}`, components });

describe("the document", () => {
  test("is OpenAPI 3.1 in all its parts", () => {
    expect(document.openapi).toBe("3.1.0");
    expect(document.info).toMatchObject({ title: "Holdfast", version: "1.2.3" });
    expect(operations.length).toBeGreaterThan(OPERATION_NAMES.length);
    expect(
      operations.flatMap(({ path, method, operation }) => faults(path, method, operation)),
    ).toEqual([]);
    for (const name of Object.keys(components.schemas)) expect(name).toMatch(/^[\w.-]+$/);
  });

  test("lets generated clients show a token or a password, and nothing", () => {
    const { security, components: declared } = openApi("1.2.3") as {
      security: readonly object[];
      components: { securitySchemes: Record<string, { type: string; scheme: string }> };
    };
    const schemes = security.flatMap(one => Object.keys(one));
    expect(security).toContainEqual({});
    expect(schemes.map(name => declared.securitySchemes[name])).toMatchObject([
      { type: "http", scheme: "bearer" },
      { type: "http", scheme: "basic" },
    ]);
  });

  test("would fail the check with an invalid part", () => {
    const good = { operationId: "a", summary: "b", responses: { "200": { description: "c" } } };
    expect(faults("/a", "get", good)).toEqual([]);
    expect(faults("/a/{key}", "get", good).length).toBe(1);
    expect(faults("a", "fetch", { ...good, responses: {} }).length).toBe(3);
    const twice = { name: "x", in: "query", schema: {} };
    expect(faults("/a", "get", { ...good, parameters: [twice, twice] }).length).toBe(1);
    const optional = { name: "key", in: "path", schema: {} };
    expect(faults("/{key}", "get", { ...good, parameters: [optional] }).length).toBe(1);
  });

  test("has each operation with its own schemas, and 202 where the client must repeat the request", () => {
    for (const name of OPERATION_NAMES) {
      const post = document.paths[`/v1/${name.replace(".", "/")}`]?.post;
      const at = (what: string) => ({ schema: { $ref: `#/components/schemas/${name}.${what}` } });
      expect(post?.requestBody?.content).toEqual({ "application/json": at("params") });
      const isStream = OPERATION_TABLE[name].kind === "stream";
      const type = isStream ? "text/event-stream" : "application/json";
      expect(Object.keys(post?.responses["200"]?.content ?? {})).toEqual([type]);
      if (!isStream) expect(post?.responses["200"]?.content?.[type]).toEqual(at("result"));
      const waits = JSON.stringify(components.schemas[`${name}.params`]).includes('"pollMs"');
      expect([name, post?.responses["202"] !== undefined]).toEqual([name, waits]);
    }
  });

  test("has a name for every object, and none that collide in a generated client", () => {
    const isNested = ({ properties, ...rest }: Record<string, unknown>): boolean =>
      /"properties":|"\$defs":/.test(JSON.stringify([properties, rest]));
    const nested = Object.entries(components.schemas).filter(
      ([name, schema]) => name !== "Error" && isNested(schema as Record<string, unknown>),
    );
    expect(nested.map(([name]) => name)).toEqual([]);
    const typeName = (name: string): string => name.replaceAll(/[._-]/g, "").toLowerCase();
    const types = Object.entries(components.schemas).map(([name, schema]) =>
      typeName((schema as { "x-go-name"?: string })["x-go-name"] ?? name),
    );
    // The types that a generator creates for an operation's headers and query.
    types.push(...operations.map(({ operation }) => `${typeName(operation.operationId)}params`));
    expect(types.length).toBe(new Set(types).size);
  });

  test("describes every operation in whole sentences", () => {
    const summaries = operations.map(({ operation }) => operation.summary);
    expect(
      summaries.filter(text => !/^(?:[A-Z]|200 ).*[.)]$/.test(text) || text.includes("  ")),
    ).toEqual([]);
  });

  test("says which integers need 64 bits: tokens, and times since 1970", () => {
    const formatOf = (type: string, field: string) => {
      const { properties } = components.schemas[type] as {
        properties: Record<string, { format?: string }>;
      };
      return properties[field]?.format;
    };
    expect(formatOf("slot.claim.params", "slot")).toBe("int64");
    expect(formatOf("lock.acquire.result.name", "token")).toBe("int64");
    expect(formatOf("queue.claim.params", "limit")).toBeUndefined();
  });

  // OpenAPI Generator makes types without fields of them, whose clients then read nothing.
  test("combines no properties with other schemas", () => {
    const combined = Object.entries(components.schemas).filter(
      ([, schema]) =>
        "properties" in schema && ["allOf", "anyOf", "oneOf"].some(one => one in schema),
    );
    expect(combined.map(([name]) => name)).toEqual([]);
    expect(JSON.stringify(components)).not.toContain("patternProperties");
  });

  test("has schemas that compile, and no broken reference", () => {
    for (const name of Object.keys(components.schemas))
      expect([name, schemaOf(name).Check(undefined)]).toEqual([name, false]);
    for (const [, ref = ""] of JSON.stringify(document).matchAll(/"\$ref":"([^"]+)"/g)) {
      const steps = ref.replace("#/", "").split("/");
      const found = steps.reduce<unknown>(
        (at, step) => (at as Record<string, unknown>)[step],
        document,
      );
      expect([ref, typeof found]).toEqual([ref, "object"]);
    }
  });
});

const checked = checkedOperations();

test.each(OPERATION_NAMES)("the document and the node agree on the parameters of %s", name => {
  const schema = schemaOf(`${name}.params`);
  const operation = checked.get(name);
  const [good, bad] = EXAMPLES[name];
  expect(good.map(one => [one, schema.Check(one)])).toEqual(good.map(one => [one, true]));
  expect(bad.map(one => [one, schema.Check(one)])).toEqual(bad.map(one => [one, false]));
  for (const one of good.filter(isPlain)) expect(operation?.check({ ...one })).toBeNull();
  for (const one of bad.filter(isPlain)) expect(operation?.check({ ...one })).not.toBeNull();
});
