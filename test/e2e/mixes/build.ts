/** Builds the workers against the clients of the checkout under test. */
import { join } from "node:path";
import { buildJavaWorker } from "../../../bench/languages/java.js";
import type { Release } from "../../../scripts/release/history.js";
import { ROOT, runOrThrow } from "../../../scripts/test/commands.js";
import { GO_BUILD } from "../../../scripts/test/installers.js";
import { javaHomeOf, pathOf } from "../../../scripts/test/programs.js";
import { programsOf } from "../../compat/released.js";
import { buildGoProgram } from "../../etcd/programs.js";
import { PROGRAMS } from "../harness/programs.js";
import type { Language } from "./plan.js";

export interface Build {
  readonly server: string;
  readonly commands: Readonly<Record<Language, readonly string[]>>;
  readonly env: NodeJS.ProcessEnv;
}

const source = (name: string) => join(ROOT, "test/e2e/mixes/workers", name);

/** `checkout` must already be built, and is only read. The workers are written to `folder`. */
export async function buildWorkers(checkout: string, folder: string): Promise<Build> {
  const go = join(folder, "go-worker");
  const [java, etcd] = await Promise.all([
    buildJavaWorker(folder, pathOf("maven"), {
      checkout,
      source: source("MixWorker.java"),
      javaHome: javaHomeOf(pathOf("java")),
    }),
    buildGoProgram(),
    runOrThrow([pathOf("go"), "build", "-o", go, source("worker.go")], {
      cwd: join(checkout, "clients/go"),
      env: GO_BUILD,
    }),
  ]);
  return {
    server: join(checkout, "dist/cjs/node.cjs"),
    commands: {
      typescript: [process.execPath, source("worker.js")],
      python: [pathOf("python"), "-B", source("worker.py")],
      go: [go],
      java,
      etcd: [etcd, "mix"],
    },
    env: {
      MIX_CLIENT: join(checkout, "dist/client/cjs/index.cjs"),
      PYTHONPATH: join(checkout, "clients/python/src"),
    },
  };
}

/** Builds the workers with a release's client libraries. The nodes run this checkout's build. */
export async function buildReleasedWorkers(release: Release, folder: string): Promise<Build> {
  const { sources, client } = await programsOf(release);
  const build = await buildWorkers(sources, folder);
  return { ...build, server: PROGRAMS.server, env: { ...build.env, MIX_CLIENT: client } };
}
