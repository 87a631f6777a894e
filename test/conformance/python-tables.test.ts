/** What the client for Python knows of the protocol by tables of its own. */
import { readFileSync } from "node:fs";
import {
  ERRORS,
  isTransient,
  OPERATION_NAMES,
  OPERATION_TABLE,
  type OperationProperties,
} from "holdfast-protocol";
import { expect, test } from "vitest";

const source = (file: string): string =>
  readFileSync(
    new URL(`../../clients/python/src/holdfast_client/${file}`, import.meta.url),
    "utf8",
  );

/** The texts in the first brackets behind `name`. */
function tableOf(file: string, name: string): readonly string[] {
  const [, inside = ""] =
    new RegExp(`^${name} = [^[{(]*\\(?([^\\])}]*)`, "m").exec(source(file)) ?? [];
  return [...inside.matchAll(/"([^"]+)"/g)].map(([, text = ""]) => text).sort();
}

const namesWhere = (holds: (properties: OperationProperties) => boolean): readonly string[] =>
  OPERATION_NAMES.filter(name => holds(OPERATION_TABLE[name])).sort();

test("operations that change nothing", () => {
  expect(tableOf("_core/call.py", "_READS")).toEqual(namesWhere(({ kind }) => kind !== "write"));
});

test("writes of which no node stores a response", () => {
  expect(tableOf("_core/call.py", "_ONCE")).toEqual(namesWhere(({ retry }) => retry === "once"));
});

test("operations whose responses do not prove a quorum", () => {
  expect(tableOf("_core/call.py", "_LOCAL")).toEqual(namesWhere(({ needs }) => needs !== "quorum"));
});

test("operations that can wait for other clients", () => {
  const waiting = namesWhere(({ wait }) => wait !== "prompt" && wait !== "longPoll");
  expect(tableOf("_core/call.py", "_WAITING")).toEqual(waiting);
});

test("errors after which the same request is repeated", () => {
  const codes = Object.keys(ERRORS) as (keyof typeof ERRORS)[];
  expect(tableOf("errors.py", "TRANSIENT")).toEqual(codes.filter(isTransient).sort());
});
