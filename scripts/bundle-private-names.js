// Turns the private members of the node's classes into ordinary properties. Maglev, V8's mid-tier
// compiler, compiles each store to a private field as a call of a generic routine. Code that runs
// once per request stays in that tier for a long time, so a lone caller of etcd's API is faster
// without such stores. The compiler has already enforced the privacy.
//
// The fields become enumerable, so the node must not serialize or log an instance of these classes.
import { relative } from "node:path";
import { fileURLToPath } from "node:url";

const SOURCES = fileURLToPath(new URL("../src", import.meta.url));
/** The modules on the path of a request. The clients keep their private members. */
const MODULES = /^(api|base|etcd|log|peer|raft|replica|server|state|storage|transport)[/\\]/;

/**
 * Renames `#name` to `$name`. A subclass also appends its own name, because its base class may
 * declare the same private name. No line moves.
 * @type {(file: string, code: string) => Promise<string>}
 */
export async function withoutPrivateNames(file, code) {
  const { parseSync, Visitor } = await import("vite");
  /** @type {{ names: Set<string>, suffix: string }[]} */
  const classes = [];
  let [result, copied] = ["", 0];
  /** @type {(node: import("vite").ESTree.Class) => void} */
  const enter = ({ id, superClass, body }) => {
    const keys = body.body.flatMap(member => ("key" in member ? [member.key] : []));
    const names = new Set(
      keys.flatMap(key => (key.type === "PrivateIdentifier" ? [key.name] : [])),
    );
    if (superClass !== null && id === null && names.size > 0)
      throw new Error(`${file}: a subclass with private members needs a name`);
    classes.push({ names, suffix: superClass === null ? "" : `$${id?.name}` });
  };
  new Visitor({
    ClassDeclaration: enter,
    ClassExpression: enter,
    "ClassDeclaration:exit": () => void classes.pop(),
    "ClassExpression:exit": () => void classes.pop(),
    PrivateIdentifier({ name, start, end }) {
      if (code.startsWith(" in ", end))
        throw new Error(`${file}: "#${name} in" cannot be bundled; use instanceof`);
      const owner = classes.findLast(({ names }) => names.has(name));
      result += `${code.slice(copied, start)}$${name}${owner?.suffix}`;
      copied = end;
    },
  }).visit(parseSync(file, code).program);
  return result + code.slice(copied);
}

/** @type {import("vite").Plugin} */
export const ordinaryProperties = {
  name: "ordinary-properties",
  transform: (code, id) =>
    MODULES.test(relative(SOURCES, id)) ? withoutPrivateNames(id, code) : null,
};
