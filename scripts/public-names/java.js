// Lists the names of the published Java modules with javap, and compares their types with japicmp.
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { runOrThrow } from "../test/commands.js";
import { javaHomeOf, pathOf } from "../test/programs.js";
import { line, member } from "./names.js";
import { inScratch } from "./scratch.js";

const tool = (/** @type {string} */ name) => join(dirname(pathOf("java")), name);

/**
 * Returns a folder with the classes of all published modules. The copy in `cwd` keeps Maven away
 * from the `target` directories, which another build may be using.
 * @type {(root: string, cwd: string) => Promise<string>}
 */
async function compile(root, cwd) {
  const filter = (/** @type {string} */ path) => basename(path) !== "target";
  cpSync(join(root, "clients/java"), cwd, { recursive: true, filter });
  const env = {
    JAVA_HOME: javaHomeOf(pathOf("java")),
    // The run is too short for the optimizing compiler to pay off.
    MAVEN_OPTS: `-XX:TieredStopAtLevel=1 ${process.env.MAVEN_OPTS ?? ""}`,
  };
  await runOrThrow([pathOf("maven"), "--batch-mode", "--quiet", "compile"], { cwd, env });
  const classes = join(cwd, "classes");
  for (const module of readdirSync(cwd).filter(name => name.startsWith("holdfast-")))
    cpSync(join(cwd, module, "target/classes"), classes, { recursive: true });
  return classes;
}

/** A type and a member in the output of `javap -verbose`, each with its details. */
const TYPE = /^public .*?(?:class|interface) ([\w.$]+)[\s\S]*?^\{\n([\s\S]*?)^\}/gm;
const MEMBER = /^ {2}(\w.*?) ([\w.$]+)[(;].*\n((?: {4}.*\n)*)/gm;

/** @type {(javap: string) => string[]} */
const typesIn = javap =>
  [...javap.matchAll(TYPE)].map(([, type = "", body = ""]) => {
    const members = [...body.matchAll(MEMBER)].map(
      ([, modifiers = "", name = "", details = ""]) => {
        const isRequired =
          modifiers.includes("abstract") && !details.includes("AnnotationDefault:");
        return member(name === type ? "new" : name, isRequired);
      },
    );
    return line(type, members);
  });

/** @type {import("./record.js").Lister} */
export const javaNames = root =>
  inScratch(async scratch => {
    const cwd = await compile(root, scratch);
    const files = readdirSync(cwd, { recursive: true, encoding: "utf8" });
    const classes = files.filter(path => path.endsWith(".class"));
    const javap = await runOrThrow([tool("javap"), "-protected", "-verbose", ...classes], { cwd });
    /** @type {{ properties: { name: string }[] }} */
    const { properties } = JSON.parse(
      readFileSync(join(cwd, "META-INF/spring-configuration-metadata.json"), "utf8"),
    );
    return [...typesIn(javap), ...properties.map(({ name }) => line("Spring properties", [name]))];
  });

/**
 * Returns the changes between two source trees that break sources or compiled programs.
 * @type {(released: string, current: string) => Promise<string[]>}
 */
export const javaBreaks = (released, current) =>
  inScratch(async scratch => {
    const words = [tool("java"), "-cp", join(pathOf("japicmp"), "*"), "japicmp.JApiCmp"];
    for (const [side, root] of Object.entries({ old: released, new: current })) {
      const jar = join(scratch, `${side}.jar`);
      const classes = await compile(root, join(scratch, side));
      await runOrThrow([tool("jar"), "cf", jar, "-C", classes, "."]);
      words.push(`--${side}`, jar);
    }
    // The missing classes are those of Spring and JUnit.
    const report = await runOrThrow([...words, "--only-modified", "--ignore-missing-classes"]);
    // japicmp overlooks the default of a new annotation element. `typesIn` covers that case.
    const changes = report.replace(/^\*{4} MODIFIED ANNOTATION.*\n(\t.*\n)*/gm, "");
    // The fourth character is `!` for a binary incompatibility, and `*` for one of sources.
    return changes.match(/^\s*[-+*=]{3}[!*] .*/gm) ?? [];
  });
