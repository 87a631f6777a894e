// What a brief run leaves out, so that CI gives its verdict sooner. A brief run also sets
// TEST_BRIEF, with which a test file can run fewer variations (test/effort.ts).

/** @type {(folder: string, names: string) => string[]} */
const files = (folder, names) =>
  names
    .trim()
    .split(/\s+/)
    .map(name => `test/${folder}/${name}.test.ts`);

/** Slow files that vary what a faster file or the simulator also tests. */
export const FULL_RUN_ONLY = [
  // Larger or longer faults of real nodes
  ...files("e2e", "crowd mixed replaced size"),
  ...files("e2e", "skipped-commands ticks tls-members"),
  ...files("e2e", "http-flow lock-queue members-by-hand node-work numbered-requests streams"),
  // Variations of what the suites of the clients test
  ...files("e2e", "bytes client-memory discovery shared-registry snippets"),
  // Other people's programs, and the packaged executable
  ...files("etcd", "discovery go kubernetes libraries migration patroni v2-libraries"),
  ...files("e2e", "chart debian-cron package proxy"),
  ...files("redlock", "fleet"),
  // Further examples, commands and views
  ...files("e2e", "example-fleet example-page example-queues example-ruby example-tracing"),
  ...files("e2e", "cli-advice cli-dev cli-kill-mode cli-undelete cli-who cli-why"),
  ...files("e2e", "cli-cron cli-job-control cli-queue-tenants cli-verbs cli-zones"),
  ...files("e2e", "deployment guide-queue-recipes shared-partitions"),
  ...files("browser", "hidden ui-cost ui-restore ui-tenants"),
  // Measurements, days in virtual time, and tests of the test tools
  ...files("state/heap", "heap"),
  ...files("api/distance", "distance"),
  ...files("cli/notify", "never-silent teams"),
  ...files("conformance", "faulty-clients"),
  ...files("sim", "sim"),
  ...files("e2e", "core-bench"),
];

/** These files also run in a brief run, but only on the first runtime. */
export const FULL_RUN_ONLY_ON_NODE_20 = [
  ...files("e2e", "bad-input once orderly-stop small-heap"),
  ...files("api", "etcd-numbers etcd-txn manual memory-budget openapi"),
  ...files("api/namespaces", "outside-locks random-programs tied-requests"),
  ...files("compat", "opens"),
  ...files("server", "restore"),
  ...files("state/heap", "tenant-backlog"),
];
