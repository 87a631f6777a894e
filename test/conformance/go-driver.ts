/** Builds the driver of the Go client. */
import { execFile, spawnSync } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../tidy/repository.js";

export const GO_DRIVER = join(ROOT, "node_modules/.cache/holdfast-go/conformance");

export const hasGo = (): boolean => spawnSync("go", ["version"]).status === 0;

export async function buildGoDriver(): Promise<void> {
  const args = ["build", "-o", GO_DRIVER, "./internal/conformance"];
  await promisify(execFile)("go", args, { cwd: join(ROOT, "clients/go") });
}
