// PyPI shows a package's README without resolving its relative links.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const PROJECT = "clients/python";
/** Code is matched first, because a call such as `handlers[name](item)` looks like a link. */
const CODE_OR_TARGET = /(`+).*?\1|(?<=\]\()(?!#|\w+:)([^)\s]+)/gs;

/**
 * Points the links of the Python client's README at the release's tag in the repository. Returns
 * false if the project names no repository.
 * @type {(source: string, version: string) => boolean}
 */
export function resolveLinks(source, version) {
  const manifest = readFileSync(join(source, PROJECT, "pyproject.toml"), "utf8");
  const repository = /^Repository = "(.+?)(?:\.git|\/)?"/im.exec(manifest)?.[1];
  if (repository === undefined) return false;
  const base = `${repository}/blob/v${version}/${PROJECT}/`;
  const readme = join(source, PROJECT, "README.md");
  const text = readFileSync(readme, "utf8").replace(CODE_OR_TARGET, (code, _, target) =>
    target === undefined ? code : new URL(target, base).href,
  );
  writeFileSync(readme, text);
  return true;
}
