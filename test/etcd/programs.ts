/** Runs etcd's programs, and builds the folder `program` with etcd's Go client. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";

const run = promisify(execFile);

/** Lets a Go program use more memory, so that it spends less CPU time on garbage collection. */
export const RARE_GO_COLLECTIONS = { GOGC: "400" };

/** Returns the path of the program that uses etcd's Go client. Go links it only once. */
export async function buildGoProgram(): Promise<string> {
  const path = join(ROOT, "node_modules/.cache/holdfast-go/etcd-program");
  const options = { cwd: join(ROOT, "test/etcd"), env: { ...process.env, ...GO_BUILD } };
  await run(pathOf("go"), ["build", "-o", path, "./program"], options);
  return path;
}

/** The output of a program on both its streams. */
export async function output(
  program: string,
  args: readonly string[],
  more: NodeJS.ProcessEnv = {},
): Promise<string> {
  const env = { ...process.env, ...RARE_GO_COLLECTIONS, ETCDCTL_API: "3", ...more };
  const { stdout, stderr } = await run(program, args, { env, timeout: 60_000 });
  return stdout + stderr;
}
