// The ways in which the test runner installs programs. See `programs.js` for the programs.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { ROOT, run, runOrThrow } from "./commands.js";

/** Installed programs are shared by all checkouts. */
export const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "holdfast");
export const VENV = join(ROOT, "clients/python/.venv");

const PATIENT = { timeoutMs: 600_000 };

/**
 * Saves about a third of the CPU time of Go's compiler, which then inlines nothing, writes no debug
 * information and collects less garbage. All builds use these flags, so they share one build cache.
 */
export const GO_BUILD = {
  GOFLAGS: `${process.env.GOFLAGS ?? ""} '-gcflags=all=-l -c=1 -dwarf=false' -ldflags=-w`.trim(),
  GOGC: "800",
};

/** Returns a function that runs tasks one after another. */
function inTurn() {
  /** @type {Promise<unknown>} */
  let last = Promise.resolve();
  return (/** @type {() => Promise<unknown>} */ task) => {
    last = last.then(task, task);
    return last;
  };
}

// Both package managers lock their databases, and parallel Go builds would repeat work.
const [withApt, withConda, withGo] = [inTurn(), inTurn(), inTurn()];

/**
 * Installs a Debian package. This changes the system, so it happens only in CI.
 * @param {string} name
 */
export async function installWithApt(name) {
  if (!process.env.CI) throw new Error(`install it first (on Debian: apt-get install ${name})`);
  const options = { ...PATIENT, env: { DEBIAN_FRONTEND: "noninteractive" } };
  const install = ["apt-get", "install", "-y", "-qq", "--no-install-recommends", name];
  await withApt(async () => {
    if ((await run(install, options)).ok) return;
    await runOrThrow(["apt-get", "update", "-qq"], options);
    await runOrThrow(install, options);
  });
}

/**
 * Unpacks a Debian package into its own folder of the cache. Unlike an installation, this starts no
 * service and creates no user.
 * @param {string} name
 */
export async function unpackWithApt(name) {
  if (!(await run(["apt-get", "--version"])).ok) throw new Error("it requires Debian or Ubuntu");
  const folder = join(CACHE, name);
  mkdirSync(folder, { recursive: true });
  const script = 'cd "$1" && apt-get download -qq "$2" && dpkg-deb -x ./*.deb . && rm ./*.deb';
  const unpack = ["sh", "-c", script, "sh", folder, name];
  await withApt(async () => {
    if ((await run(unpack, PATIENT)).ok) return;
    if (process.env.CI) await runOrThrow(["apt-get", "update", "-qq"], PATIENT);
    await runOrThrow(unpack, PATIENT);
  });
}

/** The tests start their own server, so the package must not create or start a cluster. */
export function installPostgres() {
  const settings = "/etc/postgresql-common/createcluster.conf";
  if (process.env.CI && !existsSync(settings)) {
    mkdirSync(dirname(settings), { recursive: true });
    writeFileSync(settings, "create_main_cluster = false\n");
  }
  return installWithApt("postgresql");
}

/**
 * Installs a conda-forge package into its own folder of the cache.
 * @param {string} folder
 * @param {string} name
 */
export async function installWithConda(folder, name) {
  if (!(await run(["micromamba", "--version"])).ok)
    throw new Error(`put it on the PATH, or install micromamba, which can then fetch ${name}`);
  const create = ["micromamba", "create", "-y", "-q", "-p", join(CACHE, folder)];
  await withConda(() => runOrThrow([...create, "-c", "conda-forge", name], PATIENT));
}

/**
 * Installs npm packages into their own folder of the cache, without running their scripts.
 * @param {string} folder
 * @param {string[]} names
 */
export async function installWithNpm(folder, ...names) {
  const flags = ["--no-audit", "--ignore-scripts", "--prefix", join(CACHE, folder)];
  await runOrThrow(["npm", "install", ...flags, ...names], PATIENT);
}

/**
 * Runs the `go` command to build a program into a folder of the cache.
 * @param {string} folder
 * @param {readonly string[]} args
 */
export async function installWithGo(folder, args) {
  const env = { ...GO_BUILD, GOBIN: join(CACHE, folder, "bin") };
  await withGo(() => runOrThrow(["go", ...args], { ...PATIENT, env }));
}

/** @param {string} path */
async function createVenv(path) {
  if (!(await run(["python3", "-c", "import ensurepip"])).ok) await installWithApt("python3-venv");
  await runOrThrow(["python3", "-m", "venv", "--clear", path]);
}

const STAMP = join(VENV, "installed-for");

const pythonProject = () =>
  createHash("sha256")
    .update(readFileSync(join(ROOT, "clients/python/pyproject.toml")))
    .digest("hex");

/** Whether the Python client's dependencies have changed since they were installed. */
export const isVenvStale = () =>
  !existsSync(STAMP) || readFileSync(STAMP, "utf8") !== pythonProject();

/** Creates the Python client's virtual environment, or brings it up to date. */
export async function installVenv() {
  if (!existsSync(join(VENV, "bin/pip"))) await createVenv(VENV);
  // Most of the installed modules are never imported, so compiling them all would waste time.
  const flags = ["-q", "--disable-pip-version-check", "--no-compile"];
  const pip = [join(VENV, "bin/python"), "-m", "pip"];
  await runOrThrow([...pip, "install", ...flags, "-e", "clients/python[dev]"], PATIENT);
  writeFileSync(STAMP, pythonProject());
}
