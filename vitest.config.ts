/**
 * How vitest runs test files. `npm test` decides which files run (scripts/test/suites.js). The
 * files of the project `e2e` start the bundles in `dist` as real processes, and run last.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig, type Plugin } from "vitest/config";
import { TEST_ENVIRONMENT } from "./scripts/test-environment.js";

const ROOT = fileURLToPath(new URL(".", import.meta.url));

/**
 * `npm test` has just compiled the server, and lets Node load that output directly, which runs much
 * faster than code that vitest has transformed. `npx vitest` loads the sources, without a build.
 */
const isCompiled = process.env.TEST_COMPILED === "1";

/** Only vitest can reload or mock a module. Tests do so with the client and main.ts. */
const ALWAYS_FROM_SOURCE = /^src\/(cli\/|testing\/|ui\/|server\/main\.ts)/;

const PACKAGES: Readonly<Record<string, string>> = {
  "holdfast-protocol": "src/protocol/index.ts",
  "holdfast-protocol/schemas": "src/protocol/schemas/index.ts",
  "holdfast-client": "clients/typescript/node/index.ts",
  "holdfast-client/opentelemetry": "clients/typescript/opentelemetry/index.ts",
  "holdfast-client/redlock": "clients/typescript/redlock/index.ts",
};

/** Returns the file to load for a source file. */
function fileFor(source: string): string {
  if (!isCompiled || !source.startsWith("src/") || ALWAYS_FROM_SOURCE.test(source)) return source;
  const output = source.replace(/\.ts$/, ".js");
  return source.startsWith("src/protocol/")
    ? output.replace("src/protocol/", "src/protocol/dist/")
    : output.replace("src/", "dist/");
}

/** Resolves the project's own modules. `./x.js` means x.ts, even beside stray compiler output. */
const ownModules: Plugin = {
  name: "own-modules",
  enforce: "pre",
  resolveId(specifier, importer) {
    const source =
      specifier.startsWith(".") && importer?.endsWith(".ts")
        ? relative(ROOT, resolve(importer, "..", specifier.replace(/\.js$/, ".ts")))
        : PACKAGES[specifier];
    const isOwn = source?.endsWith(".ts") && existsSync(join(ROOT, source));
    return source !== undefined && isOwn ? join(ROOT, fileFor(source)) : null;
  },
};

/** Node loads a thread's program without vitest, so the sources must start the bundled program. */
const builtThreads: Plugin = {
  name: "built-threads",
  transform: (code, id) =>
    id.endsWith("/src/server/socket-threads.ts")
      ? code.replace("./socket-thread.js", "../../dist/cjs/socket-thread.cjs")
      : null,
};

const CPU_TIME = "test/cpu-time.ts";
const CAPTURE = process.env.CAPTURE_LOGS === undefined ? [] : ["test/state/recorded/capture.ts"];

const shared = {
  environment: "node",
  env: TEST_ENVIRONMENT,
  // CommonJS packages are read as Node reads them.
  deps: { interopDefault: false },
  server: { deps: { external: [/\/dist\//] } },
  // Files share a worker, because loading the modules again would take most of a file's time. A
  // test must therefore leave no global state behind.
  isolate: false,
  // The default is a second, which a busy machine may need for one request.
  expect: { poll: { timeout: 15_000 } },
};

const WITH_PROCESSES = "test/{e2e,browser,compat,conformance,etcd,platforms,redlock}";
const MEASURING_HEAP = "test/state/heap";
/** Fake timers would adopt a repeating timer of an earlier file, and run it for a simulated day. */
const FAKING_DAYS = ["test/cli/notify/cron-reports.test.ts", "test/tls/short-lived.test.ts"];

/** The API tests whose revisions can have 16 digits. See test/api/revisions.ts. */
const WITH_REVISIONS = readdirSync(join(ROOT, "test/api"))
  .map(name => `test/api/${name}`)
  .filter(file => file.endsWith(".test.ts"))
  .filter(file =>
    /"\.\/(revisions|whole-node|etcd-world)\.js"/.test(readFileSync(join(ROOT, file), "utf8")),
  );

export default defineConfig({
  root: ROOT,
  plugins: [ownModules, builtThreads],
  test: {
    projects: [
      {
        extends: true,
        test: {
          ...shared,
          name: "unit",
          // These workers compute for minutes, so they need V8's optimizing compiler early.
          env: { ...TEST_ENVIRONMENT, NODE_OPTIONS: "" },
          // Each core has a worker, so threads for garbage collection would only cost time. A large
          // young generation makes collections rarer.
          execArgv: [
            "--single-threaded-gc",
            "--min-semi-space-size=64",
            "--max-semi-space-size=64",
          ],
          setupFiles: [CPU_TIME, "test/seed.ts", ...CAPTURE],
          include: ["test/**/*.test.ts"],
          exclude: [`${WITH_PROCESSES}/**`, `${MEASURING_HEAP}/**`, ...FAKING_DAYS],
          // The timeouts only end a test that hangs, and must not fail a test on a busy machine.
          testTimeout: 180_000,
          hookTimeout: 180_000,
          // By default, one core would stay idle.
          maxWorkers: availableParallelism(),
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          ...shared,
          name: "restored",
          env: { ...TEST_ENVIRONMENT, TEST_RESTORED: "1" },
          setupFiles: [CPU_TIME, "test/seed.ts"],
          // The size of a revision does not depend on the runtime.
          include: process.env.TEST_SECOND_RUNTIME === "1" ? [] : WITH_REVISIONS,
          testTimeout: 180_000,
          hookTimeout: 180_000,
          maxWorkers: availableParallelism(),
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          ...shared,
          name: "heap",
          // A process of its own has no garbage of other tests, and collects its heap quickly.
          isolate: true,
          env: { ...TEST_ENVIRONMENT, NODE_OPTIONS: "" },
          execArgv: ["--expose-gc", "--single-threaded", "--no-flush-bytecode"],
          setupFiles: [CPU_TIME],
          include: [`${MEASURING_HEAP}/*.test.ts`],
          testTimeout: 180_000,
          maxWorkers: availableParallelism(),
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          ...shared,
          name: "fake-timers",
          isolate: true,
          setupFiles: [CPU_TIME],
          include: FAKING_DAYS,
          testTimeout: 180_000,
          maxWorkers: availableParallelism(),
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          ...shared,
          name: "e2e",
          setupFiles: [CPU_TIME],
          include: [`${WITH_PROCESSES}/**/*.test.ts`],
          testTimeout: 300_000,
          hookTimeout: 300_000,
          // These tests spend much of their time waiting for leases to expire and for elections.
          maxWorkers: 2 * availableParallelism(),
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
