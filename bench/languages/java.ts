/** Compiles the Java client and a worker without Maven's build, which other tests may be using. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { basename, delimiter, join } from "node:path";
import { runToEnd } from "../processes.js";

const CLIENT = "clients/java/holdfast-client/src/main/java/holdfast/client";
const COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy";

/** These flags save CPU time in short runs. */
const JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

/** Returns the client's only dependency. Maven downloads it unless its repository contains it. */
async function jackson(checkout: string, folder: string, maven: string): Promise<string> {
  const pom = readFileSync(join(checkout, "clients/java/pom.xml"), "utf8");
  const version = /jackson-core<\/artifactId>\s*<version>([^<]+)/.exec(pom)?.[1];
  if (version === undefined) throw new Error("clients/java/pom.xml does not list jackson-core");
  const jar = `jackson-core-${version}.jar`;
  const versions = join(homedir(), ".m2/repository/com/fasterxml/jackson/core/jackson-core");
  if (existsSync(join(versions, version, jar))) return join(versions, version, jar);
  const artifact = `-Dartifact=com.fasterxml.jackson.core:jackson-core:${version}`;
  await runToEnd(maven, ["--batch-mode", "--quiet", COPY, artifact, `-DoutputDirectory=${folder}`]);
  return join(folder, jar);
}

interface JavaWorker {
  /** The checkout whose client is compiled. */
  readonly checkout: string;
  readonly source: string;
  /** If undefined, the JDK is on the `PATH`. */
  readonly javaHome: string | undefined;
}

/** Returns the command that starts the worker. */
export async function buildJavaWorker(
  folder: string,
  maven: string,
  { checkout, source, javaHome }: JavaWorker,
): Promise<string[]> {
  const tool = (name: string): string => (javaHome ? join(javaHome, "bin", name) : name);
  const classes = join(folder, "classes");
  const path = ["-cp", [classes, await jackson(checkout, folder, maven)].join(delimiter)];
  const sources = readdirSync(join(checkout, CLIENT)).map(name => join(checkout, CLIENT, name));
  const flags = [...JVM_FLAGS.map(flag => `-J${flag}`), "-encoding", "UTF-8", "-d", classes];
  await runToEnd(tool("javac"), [...flags, ...path, ...sources, source]);
  return [tool("java"), ...JVM_FLAGS, ...path, basename(source, ".java")];
}
