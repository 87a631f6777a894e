// Selects the files that Maven Central expects in an upload, except for the owner's signatures.
// See https://central.sonatype.org/publish/publish-portal-upload.
import { cpSync, readdirSync } from "node:fs";
import { join } from "node:path";

const PARENT = "holdfast-parent";
const LIBRARY_FILES = [".pom", ".jar", "-sources.jar", "-javadoc.jar"];
const WITH_CHECKSUMS = ["", ".md5", ".sha1"];

/** @typedef {{ group: string, version: string }} Coordinates */

/**
 * Copies a version from a Maven repository to the directory `bundle`, and returns the names of the
 * libraries. Throws if a required file is missing.
 * @type {(repository: string, bundle: string, coordinates: Coordinates) => string[]}
 */
export function copyBundle(repository, bundle, { group, version }) {
  const folder = join(...group.split("."));
  const modules = readdirSync(join(repository, folder));
  for (const module of modules)
    for (const ending of module === PARENT ? [".pom"] : LIBRARY_FILES)
      for (const checksum of WITH_CHECKSUMS) {
        const path = join(folder, module, version, `${module}-${version}${ending}${checksum}`);
        cpSync(join(repository, path), join(bundle, path));
      }
  return modules.filter(module => module !== PARENT);
}
