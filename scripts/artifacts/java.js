// Archives the Java libraries as a Maven repository, and compiles a project that depends on them.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { runOrThrow } from "../test/commands.js";
import { javaHomeOf, pathOf } from "../test/programs.js";
import { copyBundle } from "./maven-bundle.js";

const USER = `class User {
  holdfast.client.Holdfast client;
  holdfast.junit.HoldfastCluster cluster;
  holdfast.spring.HoldfastAutoConfiguration spring;
}
`;

/** @type {(libraries: readonly string[], group: string, version: string) => string} */
function projectWith(libraries, group, version) {
  const id = (/** @type {string} */ name) =>
    `<groupId>${group}</groupId><artifactId>${name}</artifactId><version>${version}</version>`;
  const dependencies = libraries.map(name => `<dependency>${id(name)}</dependency>`);
  return `<project>
  <modelVersion>4.0.0</modelVersion>
  ${id("user")}
  <properties>
    <maven.compiler.source>17</maven.compiler.source>
    <maven.compiler.target>17</maven.compiler.target>
  </properties>
  <dependencies>${dependencies.join("")}</dependencies>
</project>
`;
}

/** @type {(cwd: string, ...args: string[]) => Promise<string>} */
const maven = (cwd, ...args) =>
  runOrThrow([pathOf("maven"), "--batch-mode", "--quiet", ...args], {
    cwd,
    env: { JAVA_HOME: javaHomeOf(pathOf("java17")) },
  });

/** @param {import("./main.js").Build} build */
export async function jars({ version, source, staging, scratch }) {
  const repository = join(scratch, "repository");
  await maven(
    join(source, "clients/java"),
    ...["-Pjavadoc", "-DskipTests", "-Dmaven.install.skip"],
    // The two specific properties take precedence, and the user's settings may name a real server.
    ...["", "Release", "Snapshot"].map(
      kind => `-Dalt${kind}DeploymentRepository=directory::${pathToFileURL(repository)}`,
    ),
    "deploy",
  );
  const parent = readFileSync(join(source, "clients/java/pom.xml"), "utf8");
  const group = /<groupId>([^<]+)/.exec(parent)?.[1] ?? "";
  const bundle = join(scratch, "bundle");
  const libraries = copyBundle(repository, bundle, { group, version });
  const jar = join(javaHomeOf(pathOf("java17")), "bin/jar");
  const zip = join(staging, `holdfast-maven-${version}.zip`);
  await runOrThrow([jar, "--create", "--no-manifest", "--file", zip, "."], { cwd: bundle });

  const project = join(scratch, "user");
  mkdirSync(join(project, "src/main/java"), { recursive: true });
  writeFileSync(join(project, "src/main/java/User.java"), USER);
  writeFileSync(join(project, "pom.xml"), projectWith(libraries, group, version));
  // The usual local repository may contain an earlier build of the same version.
  await maven(project, `-Dmaven.repo.local=${bundle}`, "compile");
}
