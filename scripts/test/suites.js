// The table of test suites. `npm test` runs the fast suites, `npm test -- NAME…` runs the named
// suites, and `npm test -- --changed` adds the suites that cover a changed path.

/**
 * Files and paths are prefixes of paths in the repository.
 * @typedef {object} Suite
 * @property {string} name
 * @property {string} about
 * @property {boolean} [isFast] Whether a plain `npm test` runs it. It may then install nothing.
 * @property {boolean} [isForRelease] Whether it runs only by name or with `--release`.
 * @property {readonly string[]} [files] Its vitest files. A file belongs to the longest prefix.
 * @property {"lint" | "node20" | "pytest" | "go" | "simulator" | "seeds" | "bugs" | "limits"} [step]
 *   What it runs besides those.
 * @property {readonly import("./programs.js").ProgramName[]} [needs]
 * @property {readonly string[]} covers A change to these paths, or to its files, selects the suite.
 */

/** @type {(...names: string[]) => string[]} */
const e2e = (...names) => names.map(name => `test/e2e/${name}`);
/** @type {(...names: string[]) => string[]} */
const src = (...names) => names.map(name => `src/${name}/`);

const CONSENSUS = src("base", "raft", "storage", "peer", "log");
const REPLICATED = [...CONSENSUS, ...src("cron", "state", "replica")];
const EVERY_CLIENT = ["src/protocol/", "clients/conformance/", "test/conformance/"];

/** @type {readonly Suite[]} */
export const SUITES = [
  { name: "lint", about: "formatting and lint rules", isFast: true, step: "lint", covers: [] },
  {
    name: "unit",
    about: "everything that needs no real cluster",
    isFast: true,
    files: ["test/"],
    covers: [...REPLICATED, ...src("protocol", "transport", "api", "etcd"), "clients/typescript/"],
  },
  {
    name: "smoke",
    about: "real processes: a lock, a job, a queue, a leader kill, old data, conformance",
    isFast: true,
    files: [
      ...e2e("tutorial.", "cli.", "cli-cron.", "once.", "minority.", "access."),
      ...["test/compat/opens.", "test/conformance/clients."],
    ],
    covers: [],
  },
  {
    name: "cli",
    about: "the command-line tool against real clusters",
    files: e2e("cli-", "members-by-hand.", "stuck-lock."),
    covers: [
      ...src("cli", "zoneinfo", "replica/diagnosis"),
      "clients/typescript/",
      "test/e2e/cli/",
    ],
  },
  {
    name: "cron",
    about: "holdfast cron compared with Debian's cron, which needs root",
    files: e2e("debian-cron."),
    needs: ["cron", "libfaketime"],
    covers: [],
  },
  {
    name: "cluster",
    about: "real nodes under kills, pauses, partitions, wrong clocks and bad input",
    files: ["test/e2e/"],
    needs: ["libfaketime"],
    covers: [...REPLICATED, ...src("transport", "api", "server"), ...e2e("harness/")],
  },
  {
    name: "upgrade",
    about: "rolling upgrades from the last release",
    files: ["test/compat/"],
    needs: ["git-history"],
    covers: [...REPLICATED, ...src("server"), "test/compat/"],
  },
  {
    name: "simulator",
    about: "the simulator's seeds, and a sample of the injected bugs",
    files: e2e("injected-bugs."),
    step: "simulator",
    covers: [...REPLICATED, "clients/typescript/core/", "test/sim/", "test/checker/core/"],
  },
  {
    name: "examples",
    about: "the examples, and the code in the manual",
    files: e2e(
      ...["example-", "guide-fencing.", "guide-go.", "guide-jobs."],
      ...["snippets.", "testing-kit."],
    ),
    needs: ["python", "postgres", "redis", "go"],
    covers: ["examples/", "docs/guides/", "docs/concepts/", "clients/typescript/", "src/testing/"],
  },
  {
    name: "python",
    about: "the Python client, and its conformance",
    files: [
      ...["clients-python.", "faulty-clients.", "ticks."].map(name => `test/conformance/${name}`),
      ...e2e("discovery."),
    ],
    step: "pytest",
    needs: ["python", "openssl"],
    covers: ["clients/python/", "test/python/", ...EVERY_CLIENT],
  },
  {
    name: "go",
    about: "the Go client, and its conformance",
    files: ["test/conformance/clients-go."],
    step: "go",
    needs: ["go", "staticcheck"],
    covers: ["clients/go/", ...EVERY_CLIENT],
  },
  {
    name: "languages",
    about: "workers in all three languages together",
    files: e2e("languages.", "deployment.", "shared-partitions."),
    needs: ["python", "go"],
    covers: ["clients/", "bench/languages/", "test/e2e/deployment/", "examples/partitions/"],
  },
  {
    name: "browser",
    about: "the web UI and the client in Chromium",
    files: ["test/browser/"],
    needs: ["chromium"],
    covers: [...src("ui", "replica/diagnosis"), "clients/typescript/", "test/browser/"],
  },
  {
    name: "redlock",
    about: "the replacement for redlock, compared with Redis",
    files: ["test/redlock/", ...e2e("guide-redlock.")],
    needs: ["redis"],
    covers: ["clients/typescript/redlock/", "test/redlock/"],
  },
  {
    name: "etcd",
    about: "etcd's clients, comparisons with etcd, the migration, and HTTP/2",
    files: ["test/etcd/", ...e2e("h2spec.")],
    needs: ["etcd", "etcdctl", "go", "new-etcd", "h2spec", "postgres", "python"],
    covers: [...src("etcd", "transport", "state/kv", "server/offline"), "test/etcd/"],
  },
  {
    name: "deploy",
    about: "the Helm chart, Kubernetes, HAProxy and the alerts",
    files: ["test/deploy/", "test/etcd/kubernetes.", ...e2e("chart.", "kits.", "proxy.")],
    needs: ["helm", "kubectl", "kube-apiserver", "etcd", "promtool", "haproxy", "openssl"],
    covers: [
      "deploy/",
      "docs/operating/cluster.md",
      "docs/operating/proxies.md",
      ...src("server", "metrics"),
      "test/deploy/",
    ],
  },
  {
    name: "package",
    about: "the packed and installed packages, the executable and the wheels",
    files: e2e("install.", "package."),
    needs: ["python", "bun", "deno"],
    covers: ["scripts/", "package.json", "package-lock.json", "clients/typescript/package.json"],
  },
  {
    name: "node20",
    about: "the tests that depend on the runtime, on the oldest supported Node",
    step: "node20",
    needs: ["node20"],
    covers: src("server", "transport", "api"),
  },
  {
    name: "seeds",
    about: "300 fresh seeds of the simulator (release check)",
    isForRelease: true,
    step: "seeds",
    covers: [],
  },
  {
    name: "bugs",
    about: "the hunt for every injected bug (release check)",
    isForRelease: true,
    step: "bugs",
    covers: [],
  },
  {
    name: "limits",
    about: "the most expensive input of every operation (release check)",
    isForRelease: true,
    step: "limits",
    covers: [],
  },
];

/** The files that the `node20` suite runs again: sockets, files, processes, the heap and `Intl`. */
export const ON_NODE_20 = [
  ...["api", "http2", "tls", "server", "cli", "client", "cron", "zoneinfo"].map(
    name => `test/${name}/`,
  ),
  ...["test/storage/disk.", "test/compat/opens."],
  ...e2e("tutorial.", "once.", "small-heap.", "bad-input.", "orderly-stop."),
];

/**
 * The only tests that may be skipped in CI.
 * @type {readonly { title: RegExp, why: string }[]}
 */
export const EXPECTED_SKIPS = [
  {
    title: /holdfastgocron: TestRealTime$/,
    why: "it compares real clocks, and needs an idle machine",
  },
];
