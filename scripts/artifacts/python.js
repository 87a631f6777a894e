// Builds the client's source distribution and wheel, and checks them and the server's wheels.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { runOrThrow } from "../test/commands.js";
import { resolveLinks } from "./pypi-readme.js";
import { checkVersion } from "./version-check.js";

/**
 * Returns the interpreter of a new virtual environment.
 * @param {string} folder
 */
export async function createVenv(folder) {
  await runOrThrow(["python3", "-m", "venv", folder]);
  return join(folder, "bin/python");
}

/** @type {(python: string, ...args: string[]) => Promise<string>} */
const install = (python, ...args) =>
  runOrThrow([python, "-m", "pip", "install", "--quiet", "--no-compile", ...args]);

/** @param {import("./main.js").Build} build */
export async function pythonPackages({ version, source, staging, scratch }) {
  if (!resolveLinks(source, version))
    console.log(
      "The README's links will not work on PyPI. Before you publish, add Repository to " +
        "[project.urls] in clients/python/pyproject.toml.",
    );
  const tools = await createVenv(join(scratch, "tools"));
  await install(tools, "--requirement", join(source, "scripts/artifacts/requirements.txt"));
  // The wheel is built from the source distribution, which shows that the latter is complete.
  await runOrThrow([tools, "-m", "build", "--outdir", staging, join(source, "clients/python")]);
  const names = readdirSync(staging).filter(name => /^holdfast_.*\.(whl|tar\.gz)$/.test(name));
  await runOrThrow([tools, "-m", "twine", "check", "--strict", ...names], { cwd: staging });

  const python = await createVenv(join(scratch, "user"));
  // pip must choose this machine's wheel, and must not look for Holdfast's names in an index.
  const local = ["--no-index", "--no-deps", "--only-binary=:all:", "--find-links", staging];
  await install(python, ...local, "--pre", "holdfast-server");
  await checkVersion(join(scratch, "user/bin/holdfast"), version);
  const client = names.filter(name => /^holdfast_client-.*\.whl$/.test(name));
  await install(python, ...client.map(name => join(staging, name)));
  await runOrThrow([python, "-c", "import holdfast_client, holdfast_client.aio"], { cwd: scratch });
}
