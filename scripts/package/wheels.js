// Builds the wheels `holdfast-server`, which contains the executable, and `holdfast-client`.
import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CannotPackage } from "./runtime.js";

/** Returns the command that builds a wheel, up to the name of the output directory. */
export function wheelBuilder(python) {
  const works = (program, ...args) => spawnSync(program, [...args, "--version"]).status === 0;
  const pip = [python ?? "python3", "-m", "pip"];
  if (works(...pip)) return [...pip, "wheel", "--quiet", "--no-deps", "--wheel-dir"];
  if (python === undefined && works("uv"))
    return ["uv", "build", "--quiet", "--wheel", "--out-dir"];
  throw new CannotPackage(
    `building the wheels needs uv, or pip for ${pip[0]}. Name another Python with --python, or ` +
      "pass --no-wheels to build only the executable",
  );
}

/** Writes a Python project around the executable, and returns the project's directory. */
function serverProject(root, executable, tag, staging) {
  const project = join(staging, "server");
  mkdirSync(project);
  const client = readFileSync(join(root, "clients/python/pyproject.toml"), "utf8");
  const values = { version: /^version = "(.+)"/m.exec(client)[1], platform: tag };
  for (const name of ["pyproject.toml", "hatch_build.py"]) {
    const template = readFileSync(join(root, "scripts/package/wheel", name), "utf8");
    const filled = template.replace(/@(version|platform)@/g, (_, key) => values[key]);
    writeFileSync(join(project, name), filled);
  }
  copyFileSync(executable, join(project, "holdfast"));
  writeFileSync(join(project, "LICENSES.md"), execFileSync(executable, ["licenses"]));
  return project;
}

/** Builds both wheels into a new directory in `staging`, and returns that directory. */
export function makeWheels({ root, executable, tag, staging, builder: [program, ...args] }) {
  const wheels = join(staging, "wheels");
  const projects = [serverProject(root, executable, tag, staging), join(root, "clients/python")];
  for (const project of projects)
    execFileSync(program, [...args, wheels, project], { stdio: "pipe" });
  return wheels;
}
