import { readFileSync } from "node:fs";
import {
  BYTE_FIELDS,
  isOperationName,
  LIMITS,
  OPERATION_KINDS,
  OPERATION_NAMES,
} from "holdfast-protocol";
import { OPERATIONS } from "holdfast-protocol/schemas";
import { describe, expect, test } from "vitest";
import { raised, STATE_LIMITS } from "../../src/state/kernel/limits.js";

type Schema = Record<string, unknown>;
const isSchema = (value: unknown): value is Schema =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Calls `visit` with every property of every object within the schema. */
function properties(schema: unknown, visit: (name: string, property: Schema) => void): void {
  if (Array.isArray(schema)) for (const item of schema) properties(item, visit);
  if (!isSchema(schema)) return;
  for (const [name, property] of Object.entries(schema["properties"] ?? {}))
    if (isSchema(property)) visit(name, property);
  for (const inner of Object.values(schema)) properties(inner, visit);
}

const markOf = (schema: Schema): unknown =>
  schema["type"] === "array" ? markOf(schema["items"] as Schema) : schema["x-holdfast"];

describe("the operations", () => {
  test("are the same in the plain table and in the registry", () => {
    expect(Object.keys(OPERATIONS).sort()).toEqual(OPERATION_NAMES.toSorted());
    expect(OPERATION_NAMES.every(name => /^[a-z]+\.[a-z]+$/.test(name))).toBe(true);
    expect(["kv.put", "constructor", "kv.nothing"].map(isOperationName)).toEqual([
      true,
      false,
      false,
    ]);
    expect(new Set(Object.values(OPERATION_KINDS))).toEqual(new Set(["read", "write", "stream"]));
  });

  test("mark exactly the fields as bytes that are bytes by name, everywhere", () => {
    const names = new Set<string>();
    const other: string[] = [];
    for (const { params, result } of Object.values(OPERATIONS))
      properties([params, result], (name, property) => {
        const isBytes = markOf(property) === "bytes";
        if (isBytes) names.add(name);
        // The codecs leave numbers alone.
        else if (property["type"] === "integer") return;
        else if ((BYTE_FIELDS as readonly string[]).includes(name) && !isText(property))
          other.push(name);
      });
    expect([...names].sort()).toEqual([...BYTE_FIELDS].sort());
    expect(other).toEqual([]);
  });

  test("allow no unknown fields: every object is closed", () => {
    const open: string[] = [];
    const check = (schema: unknown): void => {
      if (Array.isArray(schema)) for (const item of schema) check(item);
      if (!isSchema(schema)) return;
      if (schema["type"] === "object" && schema["additionalProperties"] !== false)
        open.push(JSON.stringify(schema).slice(0, 80));
      for (const inner of Object.values(schema)) check(inner);
    };
    check(OPERATIONS);
    expect(open).toEqual([]);
  });

  test("have the unit in the name of every time", () => {
    const unclear: string[] = [];
    for (const { params, result } of Object.values(OPERATIONS))
      properties([params, result], name => {
        if (/(?:time|ttl|wait|since|remaining|timeout)$/i.test(name)) unclear.push(name);
      });
    expect(unclear.filter(name => !["prevExist"].includes(name))).toEqual([]);
  });
});

/**
 * `name` is also a member's plain-text name in the cluster's answers, and `key` a constant of
 * `sortBy`.
 */
const isText = (property: Schema): boolean =>
  property["x-holdfast"] === "text" || property["const"] !== undefined;

test("the clients' limits are those of the state that are raised by an entry's format", () => {
  const { maxValueBytes, maxKeysPerCommand, maxTtlMs } = raised(STATE_LIMITS);
  expect([LIMITS.valueBytes, LIMITS.keysPerCommand, LIMITS.leaseTtlMaxMs]).toEqual([
    maxValueBytes,
    maxKeysPerCommand,
    maxTtlMs,
  ]);
});

test("the package's main entry point loads no library", () => {
  for (const file of [
    "index",
    "errors",
    "operations",
    "operation-table",
    "frames",
    "limits",
    "shapes",
    "txn",
  ]) {
    const source = readFileSync(new URL(`../../src/protocol/${file}.ts`, import.meta.url), "utf8");
    const loads = [...source.matchAll(/^(?:import|export) (?!type )[^;]*? from "([^"]+)"/gm)]
      .map(match => match[1] ?? "")
      .filter(from => !from.startsWith("./") || from.startsWith("./schemas"));
    expect([file, loads]).toEqual([file, []]);
  }
});
