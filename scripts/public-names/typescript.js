// Lists the names in the published declarations of both npm packages, with the compiler's API.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathOf } from "../test/programs.js";
import { anyOf, line, member } from "./names.js";

/**
 * The compiler is installed on demand, so the build has no declarations for its objects.
 * @typedef {ReturnType<NodeJS.Require>} Untyped
 */

/** @type {(name: string, folder: string, target: Untyped) => { name: string, file: string }[]} */
function targetsOf(name, folder, target) {
  if (typeof target === "string") return [];
  if (target.types !== undefined) return [{ name, file: join(folder, target.types) }];
  return Object.entries(target).flatMap(([key, inner]) =>
    targetsOf(key.startsWith(".") ? name + key.slice(1) : `${name} ${key}`, folder, inner),
  );
}

const entryPoints = (/** @type {string} */ root) =>
  Object.entries({ server: root, client: join(root, "clients/typescript") }).flatMap(
    ([name, folder]) => {
      const { exports } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
      return targetsOf(`package ${name}`, folder, exports);
    },
  );

/** Identifies a declaration across its copies for each package and module format. */
const originOf = (/** @type {Untyped} */ { name, declarations }) =>
  `${declarations?.[0]?.getSourceFile().fileName.split("/types/").at(-1)} ${name}`;

/** @type {import("./record.js").Lister} */
export async function typescriptNames(root, recorded) {
  const ts = createRequire(import.meta.url)(pathOf("typescript6"));
  const { SymbolFlags, ModifierFlags, TypeFlags } = ts;
  const entries = entryPoints(root);
  // Older targets do not declare `AsyncDisposable`.
  const target = ts.ScriptTarget.ESNext;
  const options = { strict: true, target, module: ts.ModuleKind.Preserve, types: [] };
  const program = ts.createProgram({ rootNames: entries.map(({ file }) => file), options });
  const checker = program.getTypeChecker();
  /** @type {string[]} */
  const lines = [];

  const exported = entries.flatMap(({ name, file }) => {
    const source = program.getSourceFile(file);
    if (source === undefined) throw new Error(`${file} does not exist; run npm run build`);
    const entry = checker.getSymbolAtLocation(source);
    /** @type {Untyped[]} */
    const aliases = checker.getExportsOfModule(entry);
    // The client's entry points share their types. Other entry points reuse names such as `Lock`.
    const prefix = /(server|testing|redlock|opentelemetry)\/(?=index\.d\.ts$)/.exec(file)?.[0];
    return aliases.map(alias => {
      const symbol = alias.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
      lines.push(line(name, [alias.name]));
      if (checker.getPropertyOfType(checker.getTypeOfSymbol(entry), alias.name))
        lines.push(line(`${name} values`, [alias.name]));
      const platform = originOf(symbol).includes("/browser/") ? "browser/" : "";
      return { path: (prefix ?? platform) + alias.name, symbol };
    });
  });
  const exportedTypes = new Set(exported.map(({ symbol }) => originOf(symbol)));

  const modifiers = (/** @type {Untyped} */ node) => (node ? ts.getCombinedModifierFlags(node) : 0);
  const isForeign = (/** @type {Untyped} */ symbol) =>
    symbol?.declarations?.some((/** @type {Untyped} */ node) =>
      node.getSourceFile().fileName.includes("/node_modules/"),
    );
  const isExported = (/** @type {Untyped} */ type) =>
    [type.aliasSymbol, type.symbol].some(symbol => symbol && exportedTypes.has(originOf(symbol)));
  const isPublic = (/** @type {Untyped} */ property) =>
    !/^(#|prototype$)/.test(property.name) &&
    (!isForeign(property) || nameOf(property).startsWith("@")) &&
    !(modifiers(property.valueDeclaration) & ModifierFlags.Private);
  const nameOf = (/** @type {Untyped} */ property) => property.name.replace(/^__(@\w+)@\d+$/, "$1");

  /** A subclass inherits the members of a class, so only the abstract members are required. */
  const isRequired = (/** @type {Untyped} */ { flags, valueDeclaration: node }) =>
    node && ts.isClassLike(node.parent)
      ? modifiers(node) & ModifierFlags.Abstract
      : !(flags & SymbolFlags.Optional);

  /**
   * Replaces a union with its alternatives, and `Promise<T>`, `T[]` and the like with `T`.
   * @type {(type: Untyped, isWanted: (type: Untyped) => boolean, seen?: Set<unknown>) => Untyped[]}
   */
  function alternativesOf(type, isWanted, seen = new Set()) {
    if (seen.has(type) || !isWanted(type)) return [];
    seen.add(type);
    const isContainer =
      checker.isTupleType(type) ||
      (isForeign(type.symbol) && type.objectFlags & ts.ObjectFlags.Reference);
    if (!type.isUnion() && !isContainer) return [type];
    /** @type {Untyped[]} */
    const parts = isContainer ? checker.getTypeArguments(type) : type.types;
    return parts.flatMap(part => alternativesOf(part, isWanted, seen));
  }

  /**
   * A type without an exported name is listed under each path that leads to it, so it can be
   * renamed. A recorded path stays in the list when its type is exported later.
   * @type {(path: string, types: Untyped[], outer: Untyped[], isConstant?: boolean) => void}
   */
  function describe(path, types, outer, isConstant = false) {
    const isListed = outer.length === 0 || recorded.has(path) || recorded.has(`${path}()`);
    const isWanted = (/** @type {Untyped} */ type) =>
      !outer.includes(type) && (isListed || !isExported(type));
    const forms = types.flatMap(type => alternativesOf(checker.getNonNullableType(type), isWanted));
    const objects = forms.filter(form => form.flags & (TypeFlags.Object | TypeFlags.Intersection));
    const inner = [...outer, ...objects];
    /** @type {Untyped[][]} */
    const shapes = objects
      .filter(form => !(isForeign(form.symbol) && form.isClassOrInterface()))
      .map(form => form.getProperties().filter(isPublic));
    const members = anyOf(
      shapes
        .filter(shape => shape.length > 0)
        .map(shape => shape.map(one => member(nameOf(one), !isConstant && isRequired(one)))),
    );
    for (const form of forms)
      if (form.isStringLiteral() && !isConstant) members.push(`"${encodeURI(form.value)}"`);
    if (members.length > 0) lines.push(line(path, members));
    for (const name of new Set(shapes.flat().map(nameOf))) {
      const same = shapes.flat().filter(property => nameOf(property) === name);
      describe(`${path}.${name}`, same.map(checker.getTypeOfSymbol), inner, isConstant);
    }
    const signatures = objects
      .flatMap(form => [...form.getCallSignatures(), ...form.getConstructSignatures()])
      .filter(({ declaration }) => !(modifiers(declaration) & ModifierFlags.Private));
    if (signatures.length > 0) describeFunction(path, signatures, inner);
  }

  /** @type {(path: string, signatures: Untyped[], outer: Untyped[]) => void} */
  function describeFunction(path, signatures, outer) {
    const overloads = signatures.map(({ parameters, minArgumentCount }) =>
      Array.from(parameters, (_, at) => member(`${at + 1}`, at < minArgumentCount)),
    );
    lines.push(line(`${path}()`, anyOf(overloads)));
    for (let at = 0; overloads.some(({ length }) => at < length); at++) {
      const same = signatures.flatMap(({ parameters }) => parameters[at] ?? []);
      describe(`${path}(${at + 1})`, same.map(checker.getTypeOfSymbol), outer);
    }
    describe(`${path}(result)`, signatures.map(checker.getReturnTypeOfSignature), outer);
  }

  for (const { path, symbol } of exported) {
    const isType = symbol.flags & SymbolFlags.Type;
    if (isType) describe(path, [checker.getDeclaredTypeOfSymbol(symbol)], []);
    if (symbol.flags & SymbolFlags.Value)
      describe(isType ? `${path}.constructor` : path, [checker.getTypeOfSymbol(symbol)], [], true);
  }
  return lines;
}
