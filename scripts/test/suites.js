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
 * @property {boolean} [runsWithUnit] Whether its files share the workers of the `unit` suite.
 * @property {"lint" | "node20" | "pytest" | "go" | "java" | "simulator" | "seeds" | "bugs"
 *   | "mixes"} [step] What it runs besides those.
 * @property {string} [benchmark] A built benchmark that exits with 1 if it finds a fault.
 * @property {readonly import("./programs.js").ProgramName[]} [needs]
 * @property {readonly string[]} covers A change to these paths selects the suite. So does a change
 *   to its files, or to the test code that they import.
 */

/** @type {(...names: string[]) => string[]} */
const e2e = (...names) => names.map(name => `test/e2e/${name}`);
/** @type {(...names: string[]) => string[]} */
const src = (...names) => names.map(name => `src/${name}/`);
/** @type {(folder: string, ...names: string[]) => string[]} */
const tests = (folder, ...names) => names.map(name => `test/${folder}/${name}.test.ts`);

const CONSENSUS = src("base", "raft", "storage", "peer", "log");
const REPLICATED = [...CONSENSUS, ...src("cron", "state", "replica")];
const IN_ONE_PROCESS = [
  ...REPLICATED,
  ...src("protocol", "transport", "api", "etcd"),
  "clients/typescript/",
];
const LOCKS = src(
  "state/core/lock",
  "state/core/lease",
  "replica/features/locks",
  "replica/features/leases",
);
const EVERY_CLIENT = [...src("protocol", "api"), "clients/conformance/", "test/conformance/"];
/** @type {NonNullable<Suite["needs"]>} */
const FOR_MIXES = ["python", "go", "java", "maven"];

/** @type {readonly Suite[]} */
export const SUITES = [
  { name: "lint", about: "formatting and lint rules", isFast: true, step: "lint", covers: [] },
  {
    name: "unit",
    about: "everything that needs no real cluster, except for the slowest files",
    isFast: true,
    files: ["test/"],
    runsWithUnit: true,
    covers: IN_ONE_PROCESS,
  },
  {
    name: "smoke",
    about: "real processes: a lock, a job, a queue, a leader kill, conformance",
    isFast: true,
    files: [
      ...e2e("tutorial.", "cli.", "once.", "minority.", "access."),
      "test/conformance/clients.",
    ],
    covers: [],
  },
  {
    name: "slow",
    about: "the files without a real cluster that take the most CPU time",
    files: [
      "test/state/heap/",
      ...tests("sim", "sim", "leaders", "default-ttl"),
      ...tests("fuzz", "fuzz"),
      ...tests("storage", "crash", "damage", "log"),
      ...tests("log", "resume", "members"),
      ...tests("raft", "chaos"),
      ...tests("http2", "floods"),
      ...tests("state", "work", "run-history"),
      ...tests("cron", "timetable"),
      ...tests("api", "memory-budget", "etcd-txn", "etcd-lock-copies"),
      ...tests("api", "socket-threads", "streams", "one-connection", "distance/distance"),
      ...tests("testing", "faults", "job-worker", "clock", "repeats"),
      ...tests("checker", "generated"),
      ...tests("tls", "client-port"),
      ...tests("replica/diagnosis", "situations", "survey-size", "diagnosis", "schedule-findings"),
      ...tests("replica/features/jobs", "job-catch-up", "job-clocks"),
      ...tests("replica/features/queues", "outcomes"),
      ...tests("replica/features/access", "lasting-permissions"),
      ...tests("replica/features/recovery", "restored-leases", "quiet-time"),
    ],
    runsWithUnit: true,
    covers: [...IN_ONE_PROCESS, ...src("server", "testing"), "test/fuzz/"],
  },
  {
    name: "slow-cli",
    about: "days of notifications and deployments of crontabs, in virtual time",
    files: [
      ...tests(
        "cli/notify",
        "never-silent",
        "restores",
        "notifier",
        "healthy-week",
        "teams",
        "wording",
      ),
      ...tests("cli", "crontab-deployments"),
    ],
    runsWithUnit: true,
    covers: [
      ...src("cli", "cron", "state", "replica", "protocol", "testing"),
      "clients/typescript/",
    ],
  },
  {
    name: "cli",
    about: "the command-line tool against real clusters",
    files: e2e("cli-", "members-by-hand.", "stuck-lock."),
    covers: [
      ...src("cli", "cron", "zoneinfo", "protocol", "replica/diagnosis", "replica/features"),
      "clients/typescript/",
      "test/e2e/cli/",
      "docs/operating/",
    ],
  },
  {
    name: "cron",
    about: "holdfast cron compared with Debian's cron, which needs root",
    files: e2e("debian-cron."),
    needs: ["cron", "libfaketime"],
    covers: [...src("cli/crontab", "cli/job", "cli/held", "cron"), ...e2e("debian-cron/")],
  },
  {
    name: "cluster",
    about: "real nodes under kills, pauses, partitions, wrong clocks and bad input",
    files: ["test/e2e/"],
    needs: ["libfaketime"],
    covers: [
      ...REPLICATED,
      ...src("protocol", "transport", "api", "server", "cli/backup"),
      "clients/typescript/core/",
      "clients/typescript/node/",
      ...e2e("harness/"),
      "docs/operating/backup.md",
    ],
  },
  {
    name: "upgrade",
    about: "the data of earlier releases, and rolling upgrades and rollbacks",
    files: ["test/compat/"],
    needs: ["git-history"],
    covers: [...REPLICATED, ...src("protocol", "api", "server", "cli/backup"), "test/compat/"],
  },
  {
    name: "simulator",
    about: "the simulator's seeds, and a sample of the injected bugs",
    files: e2e("injected-bugs."),
    step: "simulator",
    covers: [
      ...REPLICATED,
      ...src("protocol", "testing"),
      "clients/typescript/core/",
      "test/sim/",
      "test/checker/core/",
    ],
  },
  {
    name: "examples",
    about: "the examples, and the code in the manual",
    files: e2e(
      ...["example-", "guide-fencing.", "guide-go.", "guide-jobs.", "guide-keys."],
      ...["guide-queue-recipes.", "snippets.", "testing-kit."],
    ),
    needs: ["python", "postgres", "redis", "go", "ruby", "jq"],
    covers: [
      "examples/",
      "docs/guides/",
      "docs/concepts/",
      "docs/reference/metrics.md",
      "docs/reference/queue-rules.md",
      "README.md",
      "clients/",
      "src/testing/",
    ],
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
    name: "java",
    about: "the Java libraries and the packaged Spring Boot example, against real clusters",
    step: "java",
    needs: ["java17", "java25", "maven", "openssl"],
    covers: [
      "clients/java/",
      "examples/spring/",
      "docs/guides/scheduled-jobs.md",
      ...LOCKS,
      ...src("protocol", "api"),
    ],
  },
  {
    name: "languages",
    about: "workers in several languages together",
    files: e2e("languages.", "deployment.", "shared-partitions.", "shared-registry."),
    needs: ["python", "go", "java", "maven"],
    covers: [
      ...LOCKS,
      ...src("state/features/partitions", "replica/features/partitions"),
      "clients/",
      "bench/languages/",
      "test/e2e/deployment/",
      "examples/partitions/",
    ],
  },
  {
    name: "mixes",
    about: "random mixes of ordinary programs make progress on real nodes",
    files: e2e("mixes."),
    needs: FOR_MIXES,
    covers: [
      ...src("transport", "api", "etcd", "replica"),
      "clients/",
      "bench/languages/java.ts",
      "test/e2e/mixes/",
      "test/etcd/program/",
    ],
  },
  {
    name: "rotation",
    about: "rotating a token interrupts no busy program or command",
    files: e2e("maintenance/rotation."),
    needs: FOR_MIXES,
    covers: [
      ...src("state/core/access", "replica/features/access", "api"),
      "src/state/machine/end-revocations.ts",
      "src/state/machine/responses.ts",
      "clients/",
      "test/e2e/mixes/workers/",
    ],
  },
  {
    name: "bytes",
    about: "all clients and APIs return the bytes that any other has stored",
    files: e2e("bytes."),
    needs: FOR_MIXES,
    covers: [...src("protocol", "api"), "clients/", "scripts/bundle", "test/e2e/bytes/"],
  },
  {
    name: "browser",
    about: "the web UI and the client in Chromium",
    files: ["test/browser/"],
    needs: ["chromium"],
    covers: [
      ...src("ui", "protocol", "api", "replica/diagnosis", "replica/features/live"),
      "clients/typescript/",
      "scripts/manual/",
      "test/browser/",
    ],
  },
  {
    name: "redlock",
    about: "the replacement for redlock, compared with Redis",
    files: ["test/redlock/", ...e2e("guide-redlock.")],
    needs: ["redis"],
    covers: [...LOCKS, "clients/typescript/core/", "clients/typescript/redlock/", "test/redlock/"],
  },
  {
    name: "etcd",
    about: "etcd's clients, comparisons with etcd, the migration, and HTTP/2",
    files: ["test/etcd/", ...e2e("h2spec.")],
    needs: ["etcd", "etcdctl", "go", "new-etcd", "h2spec", "postgres", "python"],
    covers: [
      ...src("etcd", "transport", "state", "replica", "server/offline", "server/listeners"),
      "test/etcd/",
    ],
  },
  {
    name: "deploy",
    about: "the Helm chart, Kubernetes, HAProxy, the alerts and GitHub's workflows",
    files: ["test/deploy/", "test/etcd/kubernetes.", ...e2e("chart.", "kits.", "proxy.")],
    needs: [
      "git-history",
      "helm",
      "kubectl",
      "kube-apiserver",
      "etcd",
      "promtool",
      "haproxy",
      "openssl",
      "actionlint",
    ],
    covers: [
      ".github/",
      "deploy/",
      "docs/operating/backup.md",
      "docs/operating/cluster.md",
      "docs/operating/proxies.md",
      ...src("server", "metrics", "etcd"),
      "test/deploy/",
    ],
  },
  {
    name: "package",
    about: "the packed and installed packages, the executable and the wheels",
    files: e2e("install.", "package."),
    needs: ["python", "bun", "deno"],
    covers: [
      "scripts/",
      "package.json",
      "clients/typescript/package.json",
      "clients/python/pyproject.toml",
    ],
  },
  {
    name: "node20",
    about: "the tests that depend on the runtime, on the oldest supported Node",
    step: "node20",
    needs: ["node20"],
    covers: [
      ...src("server", "transport", "api", "etcd", "cli", "cron", "zoneinfo"),
      "clients/typescript/node/",
    ],
  },
  {
    name: "seeds",
    about: "fixed and fresh seeds of the simulator (release check)",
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
    name: "mixes-long",
    about: "100 random mixes of ordinary programs (release check)",
    isForRelease: true,
    step: "mixes",
    needs: FOR_MIXES,
    covers: [],
  },
  {
    name: "limits",
    about: "the most expensive input of every operation (release check)",
    isForRelease: true,
    benchmark: "dist/bench/limits/main.js",
    covers: [],
  },
  {
    name: "memory",
    about: "full nodes run, restart and catch up within their containers (release check)",
    isForRelease: true,
    benchmark: "dist/bench/memory/main.js",
    covers: [],
  },
  {
    name: "job-kills",
    about: "no run is lost or repeated while hosts and leaders are killed (release check)",
    isForRelease: true,
    benchmark: "dist/bench/jobs/kill-run.js",
    needs: ["python"],
    covers: [],
  },
  {
    name: "job-history",
    about: "memory stays flat once the history of runs has reached its budget (release check)",
    isForRelease: true,
    benchmark: "dist/bench/jobs/history.js",
    covers: [],
  },
  {
    name: "maintenance",
    about: "the manual's other routine procedures interrupt no busy program (release check)",
    isForRelease: true,
    files: e2e("maintenance/"),
    needs: ["git-history", ...FOR_MIXES],
    covers: [],
  },
  {
    name: "released-clients",
    about: "the previous release's client libraries, against this build's nodes (release check)",
    isForRelease: true,
    files: tests("compat", "released-clients"),
    needs: ["git-history", ...FOR_MIXES],
    covers: [],
  },
  {
    name: "recorded-logs",
    about: "the recorded logs reach every function that applies commands (release check)",
    isForRelease: true,
    files: tests("compat", "log-coverage"),
    covers: [],
  },
  {
    name: "file-systems",
    about: "full and damaged volumes of ext4 and XFS, which needs root (release check)",
    isForRelease: true,
    files: e2e("file-systems."),
    needs: ["filefrag", "mkfs.ext4", "mkfs.xfs"],
    covers: [],
  },
  {
    name: "artifacts",
    about: "everything that a release ships is built and checked (release check)",
    isForRelease: true,
    files: e2e("artifacts."),
    needs: ["python", "java17", "maven", "go", "helm"],
    covers: [],
  },
  {
    name: "reference",
    about: "the API references for TypeScript, Python and Java (release check)",
    isForRelease: true,
    files: e2e("reference."),
    needs: ["python", "java", "maven"],
    covers: [],
  },
  {
    name: "platforms",
    about: "other platforms, under emulation (release check)",
    isForRelease: true,
    files: ["test/platforms/"],
    needs: ["python", "qemu-arm64", "arm64-libraries", "go", "java", "maven", "wine"],
    covers: [],
  },
];

/**
 * The files that the `node20` suite runs again: those that use sockets, files, processes, the heap,
 * stack traces or time zones. The compiler's settings keep the other code to what Node 20 offers.
 */
export const ON_NODE_20 = [
  ...["api", "http2", "tls", "server", "zoneinfo"].map(name => `test/${name}/`),
  ...tests(
    "client",
    "discovery",
    "late-lookup",
    "failed-lookup",
    "leaks",
    "loading",
    "logging",
    "long-frames",
    "node-platform",
    "own-certificate",
  ),
  ...tests(
    "client",
    "separate-clusters",
    "slept-clock",
    "slow-preparation",
    "sockets",
    "stack",
    "tracing",
    "unreachable",
  ),
  ...tests("cli", "backup-save", "child", "compile-cache", "crontab", "crontab-changes"),
  ...tests("cli", "crontab-mail", "job-output", "notify/receivers", "password", "processes"),
  ...tests("cli", "script-check", "supervisor", "supported-node", "tick", "times"),
  ...tests("cli", "different-clusters"),
  ...tests("cron", "examples", "expression"),
  ...["test/storage/disk.", "test/compat/opens.", "test/state/heap/tenant-backlog."],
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
