/** Compiles a schema to a function that replaces the marked strings of a value (see `NameRole`). */
import type { NameRole } from "holdfast-protocol/schemas";
import { assert } from "../../base/assert.js";

export type Fields = Record<string, unknown>;

/** The parts of JSON Schema that the protocol uses. */
interface Schema {
  readonly "x-name"?: NameRole;
  readonly maxLength?: number;
  readonly const?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
}

/** A marked field. */
export interface Place {
  readonly field: string;
  readonly role: NameRole;
  readonly maxBytes: number;
}

/**
 * Stands for a name that the caller must not receive. The object with that name is omitted from
 * its parent. The outermost object has no parent, and loses only the field.
 */
export const OUTSIDE = Symbol("outside");

export interface Visitor {
  /** Returns the new text, or undefined to omit the field. `owner` is the object with the field. */
  text(text: string, place: Place, owner: Fields): string | undefined | typeof OUTSIDE;
  /** Completes the copy of an object that selects names by a `prefix`. */
  selection?(copy: Fields, isFilterable: boolean): void;
}

/** Never modifies `value`, because results and events can be shared between callers. */
export type Walk = (value: object, visitor: Visitor) => Fields;

/** `owner` is null for the outermost object. */
type Step = (value: never, visitor: Visitor, owner: Fields | null) => unknown;

/** Returns null if values of this schema contain no marked string. */
export function compileWalk(schema: object): Walk | null {
  const { $defs = {}, $ref } = schema as Schema;
  const defined = new Map<string, Step | null>();
  const compiler = new Compiler(defined);
  for (const [name, one] of Object.entries($defs)) defined.set(name, compiler.step("", [one]));
  const step = $ref === undefined ? compiler.step("", [schema]) : defined.get($ref);
  return step ? (value, visitor) => step(value as never, visitor, null) as Fields : null;
}

const variantsOf = (schema: Schema): readonly Schema[] =>
  schema.anyOf?.flatMap(variantsOf) ?? [schema];

class Compiler {
  readonly #defined: ReadonlyMap<string, Step | null>;

  constructor(defined: ReadonlyMap<string, Step | null>) {
    this.#defined = defined;
  }

  /** `schemas` are the alternatives for one field. */
  step(field: string, schemas: readonly Schema[]): Step | null {
    const variants = schemas.flatMap(variantsOf);
    const { $ref, items, properties, "x-name": role, maxLength } = variants[0] ?? {};
    // A recursive definition is compiled only after the references to it.
    if ($ref !== undefined)
      return (value, visitor, owner) => this.#defined.get($ref)?.(value, visitor, owner) ?? value;
    if (items !== undefined) return this.#list(field, variants);
    if (properties?.["operation"]?.const !== undefined) return this.#byOperation(variants);
    if (properties !== undefined) return this.#record(variants);
    assert(
      variants.every(one => one["x-name"] === role),
      "a field has the same role in all variants of an object",
    );
    if (role === undefined || role === "plain") return null;
    const place = { field, role, maxBytes: maxLength ?? Number.POSITIVE_INFINITY };
    return (text: string, visitor, owner) => visitor.text(text, place, owner as Fields);
  }

  #list(field: string, variants: readonly Schema[]): Step | null {
    const step = this.step(
      field,
      variants.map(({ items }) => items ?? {}),
    );
    if (step === null) return null;
    return (items: readonly never[], visitor, owner) => {
      const copy: unknown[] = [];
      for (const item of items) {
        const mapped = step(item, visitor, owner);
        if (mapped !== OUTSIDE) copy.push(mapped);
      }
      return copy;
    };
  }

  /** The reads of `live.next` give the same field names different meanings. */
  #byOperation(variants: readonly Schema[]): Step {
    const steps = new Map(
      variants.map(one => [one.properties?.["operation"]?.const, this.#record([one])]),
    );
    return (value: Fields, visitor, owner) =>
      steps.get(value["operation"])?.(value as never, visitor, owner) ?? value;
  }

  #record(variants: readonly Schema[]): Step | null {
    const names = new Set(variants.flatMap(({ properties = {} }) => Object.keys(properties)));
    const fields = [...names].flatMap(field => {
      const schemas = variants.flatMap(({ properties }) => properties?.[field] ?? []);
      const step = this.step(field, schemas);
      return step === null ? [] : [{ field, step, role: schemas[0]?.["x-name"] }];
    });
    if (fields.length === 0) return null;
    const selects = fields.some(({ role }) => role === "prefix");
    const isFilterable = names.has("onlyVisible");
    return (value: Fields, visitor, owner) => {
      const copy = { ...value };
      for (const { field, step, role } of fields) {
        const given = value[field];
        if (given === undefined) continue;
        const mapped = step(given as never, visitor, value);
        if (mapped === OUTSIDE && role !== undefined && owner !== null) return OUTSIDE;
        copy[field] = mapped === OUTSIDE ? undefined : mapped;
      }
      if (selects) visitor.selection?.(copy, isFilterable);
      return copy;
    };
  }
}
