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
  ...files("e2e", "clocks crowd damaged-files lagging-follower members mixed replaced size"),
  ...files("e2e", "skipped-commands ticks tls-members"),
  // Releases before the previous release
  ...files("compat", "item-keys relative-days"),
  // Other people's programs, and the packaged executable
  ...files("etcd", "kubernetes migration patroni"),
  ...files("e2e", "chart package"),
  ...files("redlock", "fleet"),
  // Further examples, commands and views
  ...files("e2e", "example-fleet example-page example-queues example-ruby"),
  ...files("e2e", "cli-advice cli-dev cli-keys cli-kill-mode cli-undelete cli-who"),
  ...files("e2e", "deployment shared-partitions"),
  ...files("browser", "ui-cost ui-restore"),
  // Measurements, days in virtual time, and tests of the test tools
  ...files("state/heap", "heap"),
  ...files("cli/notify", "never-silent teams"),
  ...files("conformance", "faulty-clients"),
  ...files("sim", "sim"),
];

/** These files also run in a brief run, but only on the first runtime. */
export const FULL_RUN_ONLY_ON_NODE_20 = files("e2e", "small-heap");
