// The format of a list of public names, and the comparison of two lists.

/**
 * Maps each owner, such as a module, type, function or command, to its members. A member ends with
 * `!` if callers or implementations must supply it.
 * @typedef {ReadonlyMap<string, ReadonlySet<string>>} Names
 */

/** @type {(name: string, isRequired: unknown) => string} */
export const member = (name, isRequired) => (isRequired ? `${name}!` : name);

/** @type {(owner: string, members: Iterable<string>) => string} */
export const line = (owner, members) => [`${owner}:`, ...members].join(" ");

/**
 * Reads lines of the form `OWNER: MEMBER…`. Several lines may have the same owner.
 * @type {(lines: readonly string[]) => Names}
 */
export function parse(lines) {
  /** @type {Map<string, Set<string>>} */
  const names = new Map();
  for (const text of lines.filter(Boolean)) {
    const [, owner, members = ""] = /^(.+?):(?: (.*))?$/.exec(text) ?? [];
    if (owner === undefined) throw new Error(`expected "OWNER: MEMBER…", but found "${text}"`);
    names.set(owner, new Set([...(names.get(owner) ?? []), ...(members.match(/\S+/g) ?? [])]));
  }
  return names;
}

/** @type {(names: Names) => string} */
export const format = names =>
  [...names.keys()]
    .sort()
    .map(owner => `${line(owner, [...(names.get(owner) ?? [])].sort())}\n`)
    .join("");

const plain = (/** @type {string} */ name) => name.replace(/!$/, "");
const isRequired = (/** @type {string} */ name) => name.endsWith("!");
const isForm = (/** @type {string} */ name) => name.startsWith("{");
/** @type {(form: string) => string[]} */
const partsOf = form => form.match(/[^{,}]+/g) ?? [];

/** @type {(members: ReadonlySet<string>, name: string) => boolean} */
function offers(members, name) {
  if (!isForm(name)) return members.has(name) || members.has(`${name}!`);
  const forms = [...members].filter(isForm).map(partsOf);
  return forms.length === 0 || forms.some(form => form.every(one => partsOf(name).includes(one)));
}

/**
 * Describes each difference that breaks a program written for the `released` names.
 * @type {(released: Names, current: Names) => string[]}
 */
export const breaks = (released, current) =>
  [...released].flatMap(([owner, before]) => {
    const now = current.get(owner);
    if (now === undefined) return [`${owner} was removed`];
    const removed = [...before].map(plain).filter(name => !offers(now, name));
    const required = [...now].filter(name => isRequired(name) && !before.has(name));
    return [
      ...removed.map(name => `${owner}: ${name} was removed`),
      ...required.map(name => `${owner}: ${plain(name)} is now required`),
    ];
  });

/**
 * Merges the alternatives of a union, or the overloads of a function. A member is required only if
 * every alternative requires it, so that a new alternative is not a break. If the alternatives
 * require different members, the result also lists those of each alternative as a form, `{a,b}`.
 * @type {(alternatives: readonly (readonly string[])[]) => string[]}
 */
export function anyOf(alternatives) {
  const members = alternatives
    .flat()
    .map(name => (alternatives.every(other => other.includes(name)) ? name : plain(name)));
  const forms = new Set(alternatives.map(one => `{${one.filter(isRequired).map(plain).sort()}}`));
  return forms.size > 1 ? [...members, ...forms] : members;
}
