/**
 * Converts the operations' schemas for JSON clients. A byte string becomes text, or base64 in a
 * field of the same name with the suffix `Base64`. Every object becomes a named component, because
 * client generators fail or produce colliding types for nested objects.
 */
export type Json = Record<string, unknown>;

const isObject = (value: unknown): value is Json =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const isBytes = (schema: unknown): boolean =>
  isObject(schema) &&
  (schema["x-holdfast"] === "bytes" || (schema["type"] === "array" && isBytes(schema["items"])));

/** Converts a parameter's schema to plain JSON Schema, for use as a query parameter. */
export const jsonSchema = (schema: unknown): Json => walk(schema, name => name) as Json;

function walk(schema: unknown, refTo: (name: string) => string): unknown {
  if (Array.isArray(schema)) return schema.map(item => walk(item, refTo));
  if (!isObject(schema)) return schema;
  const copy: Json = {};
  for (const [field, value] of Object.entries(schema)) {
    if (field === "$id" || field === "x-holdfast" || field === "x-name") continue;
    if (field === "$ref" && typeof value === "string") copy[field] = refTo(value);
    // Omit `maxLength`, because the node counts bytes whereas JSON Schema counts characters.
    else if (field === "maxLength" && isBytes(schema)) continue;
    else copy[field] = walk(value, refTo);
  }
  if (isObject(schema["properties"])) return withBase64(copy, schema["properties"]);
  // Without a format, Java and C# generators use 32-bit integers.
  if (schema["type"] === "integer" && !(Number(schema["maximum"]) < 2 ** 31))
    copy["format"] = "int64";
  return isObject(copy["patternProperties"]) ? asMap(copy) : withEnum(copy);
}

/** Rewrites `patternProperties` so that client generators produce a map type. */
function asMap({ patternProperties, ...rest }: Json): Json {
  const [[pattern, values] = ["", {}]] = Object.entries(patternProperties as Json);
  return { ...rest, propertyNames: { pattern }, additionalProperties: values };
}

/** Rewrites a union of string constants as an `enum`, which generators support. */
function withEnum({ anyOf, ...rest }: Json): Json {
  const texts = Array.isArray(anyOf) ? anyOf.map(one => (one as Json)["const"]) : [];
  if (texts.length === 0 || texts.some(text => typeof text !== "string"))
    return anyOf === undefined ? rest : { ...rest, anyOf };
  return { ...rest, type: "string", enum: texts };
}

function withBase64(copy: Json, properties: Json): Json {
  const names = Object.keys(properties).filter(name => isBytes(properties[name]));
  if (names.length === 0) return copy;
  const added = names.map(name => [`${name}Base64`, base64Of(properties[name])]);
  const required = Array.isArray(copy["required"]) ? (copy["required"] as string[]) : [];
  const either = names.filter(name => required.includes(name));
  return {
    ...copy,
    properties: { ...(copy["properties"] as Json), ...Object.fromEntries(added) },
    required: required.filter(name => !either.includes(name)),
    ...(either.length === 0 ? {} : { not: { anyOf: either.flatMap(notEither) } }),
  };
}

/**
 * Lists the cases that violate the rule "exactly one of `name` and its base64 variant is present".
 * The rule is expressed with `not`, which client generators safely ignore. The alternatives,
 * `allOf` and `oneOf`, make some generators produce types without fields if they appear next to
 * `properties`.
 */
function notEither(name: string): Json[] {
  const either = { anyOf: [{ required: [name] }, { required: [`${name}Base64`] }] };
  return [{ required: [name, `${name}Base64`] }, { not: either }];
}

const text = { type: "string", contentEncoding: "base64" };

const base64Of = (schema: unknown): Json =>
  isObject(schema) && schema["type"] === "array" ? { type: "array", items: text } : text;

const refOf = (name: string): string => `#/components/schemas/${name}`;

/** The named schemas of an OpenAPI document. Nested objects are referenced instead of inlined. */
export class SchemaComponents {
  readonly schemas: Record<string, Json> = {};
  /** Maps the content of a nested object to its name, so that equal objects share a component. */
  readonly #known = new Map<string, string>();

  /** Adds a schema from the registry as `name`. Its nested objects are added as `<name>.<part>`. */
  add(name: string, schema: unknown): void {
    const definitions = isObject(schema) ? schema["$defs"] : undefined;
    if (!isObject(schema) || !isObject(definitions)) {
      this.schemas[name] = this.#parts(walk(schema, refOf) as Json, name);
      return;
    }
    // The schema is a reference to one of its own definitions. That definition becomes the
    // component called `name`. The definitions may also refer to each other.
    const nameOf = (one: string): string => (one === schema["$ref"] ? name : `${name}.${one}`);
    for (const [one, definition] of Object.entries(definitions)) {
      const json = walk(definition, inner => refOf(nameOf(inner))) as Json;
      this.schemas[nameOf(one)] = this.#parts(json, nameOf(one));
    }
  }

  #parts(schema: Json, name: string): Json {
    const { properties, items, anyOf } = schema;
    const copy: Json = { ...schema };
    if (isObject(properties))
      copy["properties"] = Object.fromEntries(
        Object.entries(properties).map(([field, one]) => [
          field,
          this.#part(one, `${name}.${field}`),
        ]),
      );
    if (items !== undefined) copy["items"] = this.#part(items, `${name}.item`);
    if (Array.isArray(anyOf))
      copy["anyOf"] = anyOf.map((one, at) => this.#part(one, `${name}.${formName(anyOf, at)}`));
    return copy;
  }

  #part(schema: unknown, name: string): unknown {
    if (!isObject(schema)) return schema;
    const whole = this.#parts(schema, name);
    if (!isObject(whole["properties"])) return whole;
    const content = JSON.stringify(whole, (field, value) =>
      field === "description" ? undefined : value,
    );
    const known = this.#known.get(content);
    if (known !== undefined) return { $ref: refOf(known) };
    this.#known.set(content, name);
    this.schemas[name] = whole;
    return { $ref: refOf(name) };
  }
}

/** Names a union variant after its first distinctive field, or else after its position. */
function formName(forms: readonly unknown[], at: number): string {
  const fieldsOf = (form: unknown): string[] =>
    isObject(form) && isObject(form["properties"]) ? Object.keys(form["properties"]) : [];
  const others = new Set(forms.filter((_, other) => other !== at).flatMap(fieldsOf));
  return fieldsOf(forms[at]).find(field => !others.has(field)) ?? String(at + 1);
}
