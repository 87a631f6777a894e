// The Go module's path changes once, when the repository gets a host.
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Returns the module path that the text of a `go.mod` declares. */
export const goModulePathIn = (/** @type {string} */ manifest) =>
  /^module (\S+)/m.exec(manifest)?.[1];

/** @param {string} tree */
function goPathOf(tree) {
  const manifest = join(tree, "clients/go/go.mod");
  return existsSync(manifest) ? goModulePathIn(readFileSync(manifest, "utf8")) : undefined;
}

/**
 * Gives a temporary copy of a release the Go path of the checkout at `root`, if the release's path
 * has no host. A change to a path with a host breaks published programs, and must not be hidden.
 * @type {(copy: string, root: string) => void}
 */
export function followGoPath(copy, root) {
  const [old, current] = [copy, root].map(goPathOf);
  if (!old || !current || old === current || old.includes(".")) return;
  const paths = readdirSync(copy, { recursive: true, encoding: "utf8" });
  for (const path of paths.filter(one => /\.(go|mod|md|ts)$/.test(one))) {
    const text = readFileSync(join(copy, path), "utf8");
    if (text.includes(old)) writeFileSync(join(copy, path), text.replaceAll(old, current));
  }
}
