/**
 * Finds fields in the protocol's schemas and in the parameters of calls. Tests compare the two, so
 * that a new operation or parameter without a test case fails.
 */
import { OPERATION_NAMES, type OperationName } from "holdfast-protocol";
import { OPERATIONS } from "holdfast-protocol/schemas";

interface Schema {
  readonly type?: string;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

/** Lists paths such as `heldBy.token`, without flags. Follows a recursive definition once. */
function pathsIn(schema: Schema, path = "", defs = schema.$defs, open: string[] = []): string[] {
  const { $ref, anyOf, items, properties } = schema;
  if ($ref !== undefined)
    return open.includes($ref) ? [] : pathsIn(defs![$ref]!, path, defs, [...open, $ref]);
  const parts = anyOf ?? (items && [items]);
  if (parts !== undefined) return parts.flatMap(part => pathsIn(part, path, defs, open));
  if (properties === undefined) return schema.type === "boolean" ? [] : [path.slice(1)];
  return Object.entries(properties).flatMap(([name, field]) =>
    pathsIn(field, `${path}.${name}`, defs, open),
  );
}

/** Lists the fields of all operations whose path matches, as in "kv.put heldBy.token". */
export const fieldsOf = (part: "params" | "result", pattern: RegExp): string[] =>
  OPERATION_NAMES.flatMap(operation =>
    [...new Set(pathsIn(OPERATIONS[operation][part] as Schema))]
      .filter(path => pattern.test(path))
      .map(path => `${operation} ${path}`),
  );

export const operationOf = (field: string) => field.split(" ")[0] as OperationName;

/** Lists the paths at which the parameters or the result contain a value that matches. */
export function pathsTo(value: unknown, matches: (leaf: unknown) => boolean, path = ""): string[] {
  if (typeof value !== "object" || value === null) return matches(value) ? [path.slice(1)] : [];
  return Object.entries(value).flatMap(([name, field]) =>
    pathsTo(field, matches, Array.isArray(value) ? path : `${path}.${name}`),
  );
}
