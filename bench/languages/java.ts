/** Compiles the Java client and its worker without Maven's build, which other tests may be using. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { runToEnd } from "../processes.js";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const CLIENT = join(ROOT, "clients/java/holdfast-client/src/main/java/holdfast/client");
const COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy";

/** These flags save CPU time in short runs. */
const JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

/** Returns the client's only dependency. Maven downloads it unless its repository contains it. */
async function jackson(folder: string, maven: string): Promise<string> {
  const pom = readFileSync(join(ROOT, "clients/java/pom.xml"), "utf8");
  const version = /jackson-core<\/artifactId>\s*<version>([^<]+)/.exec(pom)?.[1];
  if (version === undefined) throw new Error("clients/java/pom.xml does not list jackson-core");
  const jar = `jackson-core-${version}.jar`;
  const versions = join(homedir(), ".m2/repository/com/fasterxml/jackson/core/jackson-core");
  if (existsSync(join(versions, version, jar))) return join(versions, version, jar);
  const artifact = `-Dartifact=com.fasterxml.jackson.core:jackson-core:${version}`;
  await runToEnd(maven, ["--batch-mode", "--quiet", COPY, artifact, `-DoutputDirectory=${folder}`]);
  return join(folder, jar);
}

/** Returns the command that starts the worker. The JDK is in `JAVA_HOME`, or else on the `PATH`. */
export async function buildJavaWorker(folder: string, maven: string): Promise<string[]> {
  const home = process.env.JAVA_HOME;
  const tool = (name: string): string => (home ? join(home, "bin", name) : name);
  const classes = join(folder, "classes");
  const path = ["-cp", [classes, await jackson(folder, maven)].join(delimiter)];
  const sources = readdirSync(CLIENT).map(name => join(CLIENT, name));
  const flags = [...JVM_FLAGS.map(flag => `-J${flag}`), "-encoding", "UTF-8", "-d", classes];
  const worker = join(ROOT, "bench/languages/JavaWorker.java");
  await runToEnd(tool("javac"), [...flags, ...path, ...sources, worker]);
  return [tool("java"), ...JVM_FLAGS, ...path, "JavaWorker"];
}
