/** Builds and starts a program for each of the four clients. */
import { join } from "node:path";
import { buildJavaWorker } from "../../../bench/languages/java.js";
import { ROOT, runOrThrow } from "../../../scripts/test/commands.js";
import { GO_BUILD } from "../../../scripts/test/installers.js";
import { javaHomeOf, pathOf } from "../../../scripts/test/programs.js";
import { type Program, source, start, startTypeScript } from "./program.js";

const startPython = (url: string): Program =>
  start([pathOf("python"), "-B", source("program.py")], {
    HOLDFAST_ENDPOINTS: url,
    PYTHONPATH: join(ROOT, "clients/python/src"),
  });

/** Compiles the Go and Java programs into `folder`, and starts all four programs. */
export async function startClients(url: string, folder: string) {
  const go = join(folder, "go-program");
  const [java] = await Promise.all([
    buildJavaWorker(folder, pathOf("maven"), {
      checkout: ROOT,
      source: source("BytesProgram.java"),
      javaHome: javaHomeOf(pathOf("java")),
    }),
    runOrThrow([pathOf("go"), "build", "-o", go, source("program.go")], {
      cwd: join(ROOT, "clients/go"),
      env: GO_BUILD,
    }),
  ]);
  const env = { HOLDFAST_ENDPOINTS: url };
  return {
    TypeScript: startTypeScript(url),
    Python: startPython(url),
    Go: start([go], env),
    Java: start(java, env),
  };
}
