/**
 * Programs of etcd for tests, if this machine has them: Debian's packages etcd-client and
 * etcd-server, and the folder `program` compiled with Go.
 */
import { execFile, execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../tidy/repository.js";

/** The path of a program, or null. */
function find(name: string): string | null {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return folders.map(folder => join(folder, name)).find(path => existsSync(path)) ?? null;
}

/** Environment variables can name others than those in the path. */
export const ETCDCTL = process.env["ETCDCTL"] ?? find("etcdctl");
export const ETCD = process.env["ETCD"] ?? find("etcd");
/** A newer etcd: of 3.7 for all tests. The benchmark builds one. */
const BENCH_ETCD = join(homedir(), ".cache/holdfast-bench/etcd");
export const NEW_ETCD = process.env["NEW_ETCD"] ?? (existsSync(BENCH_ETCD) ? BENCH_ETCD : null);

/** Kubernetes' API server, and its command. */
export const KUBE_APISERVER = process.env["KUBE_APISERVER"] ?? find("kube-apiserver");
export const KUBECTL = find("kubectl");
export const HELM = find("helm");
/** Prometheus' tool for its rules, in Debian's package prometheus. */
export const PROMTOOL = find("promtool");

const FOLDER = join(ROOT, "test/etcd");

/** Builds the program with etcd's Go client into `folder`; null where Go or a module is missing. */
export function buildGoProgram(folder: string): string | null {
  if (find("go") === null) return null;
  const path = join(folder, "program");
  try {
    execFileSync("go", ["build", "-ldflags=-s -w", "-o", path, "./program"], {
      cwd: FOLDER,
      stdio: "pipe",
    });
    return path;
  } catch (error) {
    console.warn(`without the tests of etcd's Go client: ${(error as Error).message}`);
    return null;
  }
}

const run = promisify(execFile);

/** The output of a program on both its streams. */
export async function output(
  program: string,
  args: readonly string[],
  more: NodeJS.ProcessEnv = {},
): Promise<string> {
  const env = { ...process.env, ETCDCTL_API: "3", ...more };
  const { stdout, stderr } = await run(program, args, { env, timeout: 60_000 });
  return stdout + stderr;
}
