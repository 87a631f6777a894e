/**
 * Installs client libraries into a temporary folder, and runs the programs of `libraries` with
 * them.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";
import { output } from "./programs.js";

export class InstalledLibraries {
  readonly directory = mkdtempSync(join(tmpdir(), "holdfast-libraries-"));

  npm(library: string): void {
    const how = ["--ignore-scripts", "--no-audit", "--prefix", "."];
    this.#run(["npm", "install", ...how, library]);
  }

  pip(...libraries: readonly string[]): void {
    const how = ["--quiet", "--disable-pip-version-check", "--no-compile", "--target", "."];
    // The system's Python may have no pip, as in the container of the hosted CI.
    this.#run([pathOf("python"), "-m", "pip", "install", ...how, ...libraries]);
  }

  /** The lines that a program prints, sorted. */
  async say(program: string, ...words: readonly string[]): Promise<string[]> {
    const copy = join(this.directory, basename(program));
    copyFileSync(join(ROOT, "test/etcd/libraries", program), copy);
    const command = program.endsWith(".py") ? "python3" : process.execPath;
    return (await output(command, [copy, ...words])).trim().split("\n").sort();
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  #run([command = "", ...words]: readonly string[]): void {
    // vitest.config.ts has put them aside.
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: process.env.REGISTRY_CA_CERTS };
    const options = { cwd: this.directory, env, stdio: "pipe", timeout: 240_000 } as const;
    execFileSync(command, words, options);
  }
}
