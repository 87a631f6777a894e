/**
 * How the tests run: TypeScript from source, without a build, through the packages' source
 * condition. Only the e2e project runs `dist`, as real processes, and last.
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { resolve } from "node:path";
import { defineConfig, type Plugin } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { TEST_ENVIRONMENT } from "./scripts/test-environment.js";

const conditions = ["holdfast-source", "module", "node", "development|production"];

/** `./x.js` means x.ts, even where stray compiler output lies beside it. */
const sourceFirst: Plugin = {
  name: "source-first",
  enforce: "pre",
  resolveId(specifier, importer) {
    if (!specifier.startsWith(".") || !importer?.endsWith(".ts")) return null;
    const source = resolve(importer, "..", specifier.replace(/\.js$/, ".ts"));
    return existsSync(source) && source.endsWith(".ts") ? source : null;
  },
};

/** Node runs a thread's program itself, and so the built one. */
const builtThreads: Plugin = {
  name: "built-threads",
  transform: (code, id) =>
    id.endsWith("/src/server/socket-threads.ts")
      ? code.replace("./socket-thread.js", "../../dist/cjs/socket-thread.cjs")
      : null,
};

/**
 * Minutes of processor time: clusters whose nodes and workers are killed, partitioned and replaced
 * under load, whole examples, and installations. `.ci/run` runs them; `npm test` leaves them out.
 */
const LONG = [
  "test/browser/ui-cost.test.ts",
  "test/compat/upgrade.test.ts",
  "test/etcd/{*libraries,kubernetes,patroni}.test.ts",
  "test/e2e/{crash,crowd,damaged-files,histories,lock-queue,mixed,partitions,pauses}.test.ts",
  "test/e2e/{members,members-by-hand,queue-kills,replaced,size,streams,ticks}.test.ts",
  "test/e2e/{example-fleet,example-queues,example-scheduler,install,languages,package}.test.ts",
  "test/browser/{hidden,ui}.test.ts",
  "test/e2e/{chart,discovery}.test.ts",
  "test/etcd/{etcdctl,go,migration}.test.ts",
  "test/e2e/cli-{dev,held,keys,once,queue,watchdog,who,why}.test.ts",
  "test/e2e/{backup,bad-input,descriptors,disk-full,lagging-follower,orderly-stop}.test.ts",
  "test/e2e/{skipped-commands,small-heap,stuck-lock,testing-kit,tls-members}.test.ts",
];

/** Those of the other projects that take longest. */
const SLOW = /\/(chaos|fuzz|sim|clocks|example-page)\.test\.ts$/;

/**
 * The longest files begin first: a run ends no sooner than a long one that began last. By itself
 * vitest runs the projects by their names and, without a cache, the files by their sizes.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const place = ({ project, moduleId }: TestSpecification): number =>
      10 * project.config.sequence.groupOrder +
      (project.name === "long" ? 0 : 2) +
      (SLOW.test(moduleId) ? 0 : 1);
    return (await super.sort(files)).sort((a, b) => place(a) - place(b));
  }
}

const shared = {
  environment: "node",
  env: TEST_ENVIRONMENT,
  // CommonJS packages are read as Node does.
  deps: { interopDefault: false },
  // Files share a worker, since loading the sources anew takes most of a file's time. So a test
  // leaves no global state behind.
  isolate: false,
  // By default a second, which a busy machine may need for one request.
  expect: { poll: { timeout: 15_000 } },
} as const;

/** Tests with real processes. */
const processes = {
  ...shared,
  testTimeout: 300_000,
  hookTimeout: 300_000,
  // They wait more than they work: for leases to end, for leaders to be found.
  maxWorkers: 2 * availableParallelism(),
  sequence: { groupOrder: 1 },
} as const;

export default defineConfig({
  root: new URL(".", import.meta.url).pathname,
  plugins: [sourceFirst, builtThreads],
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        extends: true,
        test: {
          ...shared,
          name: "unit",
          // These workers compute for minutes, so they need V8's optimizing compiler early.
          env: { ...TEST_ENVIRONMENT, NODE_OPTIONS: "" },
          setupFiles: ["test/seed.ts"],
          include: ["test/**/*.test.ts"],
          exclude: ["test/{e2e,browser,compat,conformance,etcd,redlock}/**"],
          // A test that hangs is found all the same, and a busy machine fails none.
          testTimeout: 180_000,
          hookTimeout: 180_000,
          // They compute; by default one processor would idle.
          maxWorkers: availableParallelism(),
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          ...processes,
          name: "e2e",
          include: ["test/{e2e,browser,compat,conformance,etcd,redlock}/**/*.test.ts"],
          exclude: LONG,
        },
      },
      { extends: true, test: { ...processes, name: "long", include: LONG } },
    ],
  },
});
