// The programs other than Node that tests need: where each is found, and how it is installed. A
// test calls `pathOf(name)`, and its suite lists that name under `needs` (see `suites.js`).
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { ROOT } from "./commands.js";
import {
  CACHE,
  installPostgres,
  installVenv,
  installWithApt,
  installWithConda,
  installWithGo,
  installWithNpm,
  isVenvStale,
  unpackWithApt,
  VENV,
} from "./installers.js";
import { TOO_OLD_RELEASE } from "./peer-releases.js";
import { wine } from "./wine.js";

/**
 * @typedef {object} Program
 * @property {() => string | undefined} find Returns the program's path if it is installed.
 * @property {() => Promise<void>} install Throws an error that says what to do if it cannot.
 * @property {() => boolean} [isStale] Whether an installed program must be installed again.
 */

const firstOf = (/** @type {string[]} */ ...paths) => paths.find(path => existsSync(path));

const onPath = (/** @type {string} */ name) =>
  (process.env.PATH ?? "").split(delimiter).map(folder => join(folder, name));

/** Returns the path `rest` below each subfolder of `folder`, with the highest version first. */
const belowEach = (/** @type {string} */ folder, /** @type {string} */ rest) =>
  (existsSync(folder) ? readdirSync(folder) : [])
    .sort((a, b) => b.localeCompare(a, "en", { numeric: true }))
    .map(name => join(folder, name, rest));

/** @type {(name: string, debianPackage: string) => Program} */
const fromDebian = (name, debianPackage) => ({
  find: () => firstOf(...onPath(name)),
  install: () => installWithApt(debianPackage),
});

/** @type {(name: string, condaPackage: string, folder?: string) => Program} */
const fromConda = (name, condaPackage, folder = name) => ({
  find: () => firstOf(...onPath(name), join(CACHE, folder, "bin", name)),
  install: () => installWithConda(folder, condaPackage),
});

/** @type {(name: string, version: string, args: readonly string[]) => Program} */
const fromGo = (name, version, args) => ({
  find: () => firstOf(join(CACHE, `${name}-${version}`, "bin", name)),
  install: () => installWithGo(`${name}-${version}`, args),
});

/** @type {(advice: string) => Program["install"]} */
const byHand = advice => () => Promise.reject(new Error(advice));

const isNode20 = (/** @type {string} */ path) =>
  spawnSync(path, ["--version"], { encoding: "utf8" }).stdout?.startsWith("v20.");

/** Returns the home of the JDK that a `java` or `javac` command belongs to. */
export const javaHomeOf = (/** @type {string} */ command) =>
  dirname(dirname(realpathSync(command)));

/** Returns the major version of the JDK in `home`, or 0 if `home` contains no compiler. */
function jdkVersion(/** @type {string} */ home) {
  const release = join(home, "release");
  if (!existsSync(release) || !existsSync(join(home, "bin/javac"))) return 0;
  return Number(/^JAVA_VERSION="(\d+)/m.exec(readFileSync(release, "utf8"))?.[1] ?? 0);
}

/** @type {Map<number, Promise<void>>} */
const jdkInstallations = new Map();

/** @type {(oldest: number, newest?: number) => Program} */
const jdk = (oldest, newest = Infinity) => ({
  find() {
    const homes = [
      ...(process.env.JAVA_HOME ? [process.env.JAVA_HOME] : []),
      ...onPath("javac").filter(existsSync).map(javaHomeOf),
      ...belowEach("/usr/lib/jvm", ""),
      ...belowEach("/Library/Java/JavaVirtualMachines", "Contents/Home"),
      join(CACHE, `jdk-${oldest}/lib/jvm`),
    ];
    const home = homes.find(one => jdkVersion(one) >= oldest && jdkVersion(one) <= newest);
    return home && join(home, "bin/java");
  },
  install() {
    const installation =
      jdkInstallations.get(oldest) ?? installWithConda(`jdk-${oldest}`, `openjdk=${oldest}`);
    jdkInstallations.set(oldest, installation);
    return installation;
  },
});

const NODE = `node-${process.platform}-${process.arch}`;
const BUN = `@oven/bun-${process.platform}-${process.arch.replace("arm64", "aarch64")}`;
const ARM64_ROOT = "/usr/aarch64-linux-gnu";
const CHROMIUM = ["chromium", "chromium-browser", "google-chrome-stable", "google-chrome"];

const PROGRAMS = /** @satisfies {Record<string, Program>} */ ({
  actionlint: fromConda("actionlint", "actionlint"),
  // Debian's C and C++ libraries for cross-compilers, as the root directory of an emulated program.
  "arm64-libraries": {
    find: () => (existsSync(join(ARM64_ROOT, "lib/libstdc++.so.6")) ? ARM64_ROOT : undefined),
    install: () => installWithApt("libstdc++6-arm64-cross"),
  },
  // The client needs Bun 1.4, which conda-forge does not have yet.
  bun: {
    find: () => firstOf(join(CACHE, "bun-1.5/node_modules", BUN, "bin/bun")),
    install: () => installWithNpm("bun-1.5", `${BUN}@1.5`),
  },
  chromium: {
    find: () => firstOf(...CHROMIUM.flatMap(onPath)),
    install: () => installWithApt("chromium"),
  },
  // An installed cron would run this machine's crontabs.
  cron: {
    find: () => firstOf(join(CACHE, "cron/usr/sbin/cron")),
    install: () => unpackWithApt("cron"),
  },
  deno: fromConda("deno", "deno"),
  etcd: fromDebian("etcd", "etcd-server"),
  // No distribution has this version yet. The benchmark's Go module pins it.
  "new-etcd": fromGo("etcd", "3.7", [
    ...["-C", "bench/peers", "build", "-o", join(CACHE, "etcd-3.7/bin/etcd")],
    "go.etcd.io/etcd/server/v3",
  ]),
  etcdctl: fromDebian("etcdctl", "etcd-client"),
  filefrag: fromDebian("filefrag", "e2fsprogs"),
  "git-history": {
    find: () => {
      const args = ["rev-parse", "--quiet", `${TOO_OLD_RELEASE?.commit}^{commit}`];
      return spawnSync("git", args, { cwd: ROOT }).status === 0 ? ROOT : undefined;
    },
    install: byHand("use a full clone, or run git fetch --unshallow"),
  },
  go: { find: () => firstOf(...onPath("go")), install: byHand("install Go from go.dev/dl") },
  h2spec: fromGo("h2spec", "2.2.1", [
    "install",
    "github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible",
  ]),
  haproxy: {
    // Debian puts it on the PATH only for root.
    find: () => firstOf(...onPath("haproxy"), "/usr/sbin/haproxy"),
    install: () => installWithApt("haproxy"),
  },
  helm: fromConda("helm", "kubernetes-helm"),
  java: jdk(17),
  // The oldest JDK that the Java client supports, and the newest with long-term support.
  java17: jdk(17, 17),
  java25: jdk(25, 25),
  jq: fromDebian("jq", "jq"),
  "kube-apiserver": fromConda("kube-apiserver", "kubernetes-server", "kubernetes"),
  kubectl: fromConda("kubectl", "kubernetes-client"),
  libfaketime: {
    find: () => firstOf(...belowEach("/usr/lib", "faketime/libfaketimeMT.so.1")),
    install: () => installWithApt("faketime"),
  },
  maven: fromConda("mvn", "maven", "maven"),
  "mkfs.ext4": fromDebian("mkfs.ext4", "e2fsprogs"),
  "mkfs.xfs": fromDebian("mkfs.xfs", "xfsprogs"),
  node20: {
    find: () => [...onPath("node"), join(CACHE, "node20/bin/node")].find(isNode20),
    install: () => installWithConda("node20", "nodejs=20"),
  },
  // The container image gets the newest release. conda-forge's build is several releases behind,
  // and cannot be embedded in the single executable.
  node24: {
    find: () => firstOf(join(CACHE, "node-24/node_modules", NODE, "bin/node")),
    install: () => installWithNpm("node-24", `${NODE}@24`),
    isStale: () => true,
  },
  openssl: fromDebian("openssl", "openssl"),
  postgres: {
    // Debian does not put the server on the PATH.
    find: () => firstOf(...onPath("postgres"), ...belowEach("/usr/lib/postgresql", "bin/postgres")),
    install: installPostgres,
  },
  promtool: fromDebian("promtool", "prometheus"),
  python: {
    find: () => firstOf(join(VENV, "bin/python")),
    install: installVenv,
    isStale: isVenvStale,
  },
  "qemu-arm64": fromDebian("qemu-aarch64", "qemu-user"),
  redis: fromDebian("redis-server", "redis-server"),
  ruby: fromDebian("ruby", "ruby"),
  staticcheck: fromGo("staticcheck", "0.8.2", [
    "install",
    "honnef.co/go/tools/cmd/staticcheck@v0.8.2",
  ]),
  wine,
});

/** @typedef {keyof typeof PROGRAMS} ProgramName */

/**
 * Environment variables that select another version of a program.
 * @type {Partial<Record<ProgramName, string | undefined>>}
 */
const CHOSEN = {
  etcd: process.env.ETCD,
  "new-etcd": process.env.NEW_ETCD,
  etcdctl: process.env.ETCDCTL,
  "kube-apiserver": process.env.KUBE_APISERVER,
};

/**
 * Returns the path of a program. It throws if the program is missing, so that no test can pass by
 * leaving something out.
 * @param {ProgramName} name
 */
export function pathOf(name) {
  const path = CHOSEN[name] ?? PROGRAMS[name].find();
  if (path !== undefined) return path;
  throw new Error(`${name} is not installed; run this test's suite once with npm test -- SUITE`);
}

/**
 * A suite and another program's installer can ask for the same program at the same time.
 * @type {Map<ProgramName, Promise<void>>}
 */
const installations = new Map();

/**
 * Installs a program unless it is present.
 * @param {ProgramName} name
 * @returns {Promise<string | null>} Why the program is not available, or null if it is.
 */
export async function setUp(name) {
  /** @type {Program} */
  const { find, install, isStale } = PROGRAMS[name];
  if (CHOSEN[name] !== undefined || (find() !== undefined && !isStale?.())) return null;
  try {
    const installation = installations.get(name) ?? install();
    installations.set(name, installation);
    await installation;
    return find() === undefined ? `${name} was not found after its installation` : null;
  } catch (error) {
    return `${name} is not available: ${/** @type {Error} */ (error).message}`;
  }
}
