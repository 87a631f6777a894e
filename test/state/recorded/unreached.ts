/** Finds the functions of the state machine that a replay could have called, but did not. */
import { type SyntaxNode, visit } from "../../tidy/syntax.js";
import { type Instrumented, isFunction } from "./instrument.js";

/** These members of a command's declaration run before the command is in the log. */
const BEFORE_THE_LOG = new Set(["work", "write", "newer", "bits"]);

function nameOf(node: unknown): string | undefined {
  const { name, value } = (node ?? {}) as { name?: string; value?: string };
  return name ?? value;
}

const isEmpty = ({ body }: SyntaxNode): boolean =>
  (body as { body?: unknown[] }).body?.length === 0;

function membersOf(node: SyntaxNode): readonly SyntaxNode[] {
  if (node.type === "ObjectExpression") return node.properties as SyntaxNode[];
  return node.type.startsWith("Class") ? (node.body as { body: SyntaxNode[] }).body : [];
}

/** Anonymous callbacks have no entry. They count as a part of the surrounding function. */
function functionNames(program: unknown): Map<unknown, string> {
  const names = new Map<unknown, string>();
  visit(program, node => {
    const name = nameOf(node.id ?? node.key);
    const value = (node.init ?? node.value ?? node) as SyntaxNode;
    if (name !== undefined && isFunction(value)) names.set(value, name);
  });
  return names;
}

/** Returns the names that the code uses outside the given functions. Members begin with a dot. */
function usedNames(program: unknown, excluded: ReadonlySet<unknown>): Set<string> {
  const used = new Set<string>();
  const ignored = new Set<unknown>();
  visit(program, node => {
    if (ignored.has(node)) return;
    if (excluded.has(node) || BEFORE_THE_LOG.has(nameOf(node.key) ?? "")) {
      visit(node, inner => ignored.add(inner));
      return;
    }

    if (node.type === "Identifier") used.add(String(node.name));
    if (node.type === "MemberExpression" && !node.computed) used.add(`.${nameOf(node.property)}`);
    if (node.type === "ObjectPattern")
      for (const { key } of node.properties as SyntaxNode[]) used.add(`.${nameOf(key)}`);
    // The functions of a table are called through computed keys.
    if (node.type === "Property" && isFunction(node.value as SyntaxNode))
      used.add(`.${nameOf(node.key)}`);
    if (!node.computed) ignored.add(node.id ?? node.key ?? node.property);
  });
  return used;
}

/**
 * Returns the functions that never ran, although code that ran mentions them. Functions that only
 * reads use are therefore not reported, whichever file contains them.
 */
export function unreachedFunctions({ program, probes, counters }: Instrumented) {
  const names = functionNames(program);
  const members = new Set<unknown>();
  const getters = new Set<unknown>();
  const owners = new Map<unknown, string>();
  visit(program, node => {
    if (node.key) members.add(node.value);
    if (node.kind === "get") getters.add(node.value);
    const value = (node.init ?? node) as SyntaxNode;
    if (node.id)
      for (const member of membersOf(value)) owners.set(member.value, `${nameOf(node.id)}.`);
  });

  const unreached = probes.filter(
    ({ kind, node, counter }) => kind === "call" && counters[counter] === 0 && names.has(node),
  );
  const used = usedNames(program, new Set(unreached.map(({ node }) => node)));
  return unreached.flatMap(({ node, file }) => {
    const isNested = unreached.some(
      ({ node: outer }) => outer.start < node.start && node.start < Number(outer.end),
    );
    // A getter changes nothing, and usually shares its name with a field.
    if (isNested || getters.has(node) || isEmpty(node)) return [];
    const name = String(names.get(node));
    const isUsed = used.has(members.has(node) ? `.${name}` : name) && !BEFORE_THE_LOG.has(name);
    // The bundler adds a suffix to names that occur in several files.
    return isUsed ? [{ name: `${owners.get(node) ?? ""}${name}`.replace(/\$\d+/, ""), file }] : [];
  });
}
