/**
 * The program of the last release, built from this repository's history, to run together with the
 * present one.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "vite";
import { LAST_RELEASE } from "../../scripts/test/programs.js";

const PROGRAM = "dist/server/main.cjs";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const run = (command: string, args: string[], cwd: string) =>
  execFileSync(command, args, { cwd, stdio: ["ignore", "pipe", "pipe"], maxBuffer: 2 ** 30 });

/**
 * The path of its server program. Built once for a checkout, with the dependencies that are
 * installed now: it used the same major versions.
 */
export async function releasedServer(): Promise<string> {
  const home = join(ROOT, `node_modules/.released-${LAST_RELEASE}-bundled`);
  const program = join(home, PROGRAM);
  if (existsSync(program)) return program;
  // Atomic: another test file may build it at the same time.
  const making = `${home}-${process.pid}`;
  rmSync(making, { recursive: true, force: true });
  mkdirSync(join(making, "node_modules"), { recursive: true });
  const archive = join(making, "source.tar");
  run("git", ["archive", "-o", archive, LAST_RELEASE, "package.json", "src", "clients"], ROOT);
  run("tar", ["-xf", archive], making);
  for (const name of readdirSync(join(ROOT, "node_modules"))) {
    if (name.startsWith("holdfast") || name.startsWith(".")) continue;
    symlinkSync(join(ROOT, "node_modules", name), join(making, "node_modules", name));
  }
  symlinkSync("../src/protocol", join(making, "node_modules/holdfast-protocol"));
  symlinkSync("../clients/typescript", join(making, "node_modules/holdfast-client"));
  await bundle(making);
  try {
    renameSync(making, home);
  } catch (error) {
    rmSync(making, { recursive: true, force: true });
    if (!existsSync(program)) throw error;
  }
  return program;
}

/** As the release's own packages were made: loading hundreds of modules takes far longer. */
async function bundle(root: string): Promise<void> {
  const conditions = ["holdfast-source", "module", "node", "production"];
  await build({
    root,
    configFile: false,
    logLevel: "error",
    resolve: { conditions },
    ssr: {
      noExternal: true,
      external: ["bufferutil", "utf-8-validate", "msgpackr-extract"],
      resolve: { conditions },
    },
    build: {
      ssr: true,
      outDir: join(root, dirname(PROGRAM)),
      minify: false,
      rolldownOptions: {
        input: join(root, "src/server/main.ts"),
        output: { format: "cjs", entryFileNames: basename(PROGRAM), chunkFileNames: "[name].cjs" },
      },
    },
  });
}
