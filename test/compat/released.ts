/**
 * The programs of an earlier release, built from this repository's history, to run together with
 * the current version.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "vite";
import type { Release } from "../../scripts/release/history.js";

export interface ReleasedPrograms {
  readonly server: string;
  /** Runs `backup restore` and the other commands that need no node. */
  readonly offline: string;
  /** The bundle of the TypeScript client for Node. */
  readonly client: string;
  /** The release's tree, which contains the other clients. */
  readonly sources: string;
}

/** The programs read their version from the package.json two levels above this folder. */
const BUNDLES = "dist/cjs";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const run = (command: string, args: string[], cwd: string) =>
  execFileSync(command, args, { cwd, stdio: ["ignore", "pipe", "pipe"], maxBuffer: 2 ** 30 });

/**
 * Builds the release once for a checkout. It gets the dependencies that are installed now, because
 * it used the same major versions.
 */
export async function programsOf({ commit = "" }: Release): Promise<ReleasedPrograms> {
  const home = join(ROOT, `node_modules/.release-${commit}`);
  const programs = {
    server: join(home, BUNDLES, "server.cjs"),
    offline: join(home, BUNDLES, "offline.cjs"),
    client: join(home, BUNDLES, "client.cjs"),
    sources: home,
  };
  if (existsSync(home)) return programs;
  // Atomic: another test file may build it at the same time.
  const making = `${home}-${process.pid}`;
  rmSync(making, { recursive: true, force: true });
  mkdirSync(join(making, "node_modules"), { recursive: true });
  const archive = join(making, "source.tar");
  run("git", ["archive", "-o", archive, commit, "package.json", "src", "clients"], ROOT);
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
    if (!existsSync(home)) throw error;
  }
  return programs;
}

/** As the release's own packages were made: loading hundreds of modules takes far longer. */
async function bundle(root: string): Promise<void> {
  const conditions = ["holdfast-source", "module", "node", "production"];
  await build({
    root,
    configFile: false,
    logLevel: "error",
    resolve: {
      conditions,
      // The native decoder, which was never shipped, treats byte order marks differently.
      alias: [{ find: /^msgpackr$/, replacement: join(ROOT, "node_modules/msgpackr/index.js") }],
    },
    ssr: {
      noExternal: true,
      external: ["bufferutil", "utf-8-validate"],
      resolve: { conditions },
    },
    build: {
      ssr: true,
      outDir: join(root, BUNDLES),
      minify: false,
      rolldownOptions: {
        input: {
          server: join(root, "src/server/main.ts"),
          offline: join(root, "src/server/offline/main.ts"),
          client: join(root, "clients/typescript/node/index.ts"),
        },
        preserveEntrySignatures: "strict",
        output: {
          format: "cjs",
          entryFileNames: "[name].cjs",
          chunkFileNames: "[name]-[hash].cjs",
        },
      },
    },
  });
}
