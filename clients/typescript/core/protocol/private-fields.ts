/** Finds the private fields of a class in its source, because reflection does not reveal them. */

/** A method is followed by a parenthesis, and a static field is preceded by its keyword. */
const DECLARATIONS = /(?:[{};\n]|\*\/)[ \t]*#[\p{ID_Continue}$]+(?=[ \t]*[=;}/\r\n])/gu;
const USES = /\.#[\p{ID_Continue}$]+/gu;
/** The forms that compilers emit for targets before ES2022. */
const COMPILED = [
  /\b_[\w$]+_[\w$]+\.set\(this,/, // tsc
  /\(this, ?[\w$]+, ?"f"\)/, // tsc, followed by a minifier
  /__privateAdd[\w$]*\(this, ?(?![\w$]*_instances)[\w$]/, // esbuild
  /_classPrivateFieldInitSpec|_class_private_field_init/, // Babel and SWC
];

const byPrototype = new WeakMap<object, boolean>();

/** Returns whether the class of `value`, or a base class, gives its instances private fields. */
export function hasPrivateFields(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null) return false;
  let found = byPrototype.get(prototype);
  if (found === undefined) {
    found = declaresPrivateField(prototype.constructor) || hasPrivateFields(prototype);
    byPrototype.set(prototype, found);
  }
  return found;
}

function declaresPrivateField(type: unknown): boolean {
  if (typeof type !== "function") return false;
  const source = Function.prototype.toString.call(type);
  if (COMPILED.some(form => form.test(source))) return true;
  // Text in a string, such as the color #fff, can look like a declaration, but has no use.
  const used = new Set(source.match(USES)?.map(nameIn));
  return source.match(DECLARATIONS)?.some(one => used.has(nameIn(one))) ?? false;
}

const nameIn = (match: string): string => match.slice(match.indexOf("#"));
