// Builds the contents of the packages: `holdfast` in dist/{cjs,client}, and `holdfast-client` in
// dist/{esm,cjs,standalone} of its own folder. Each package bundles its libraries, in the versions
// from the lock file. Installing it therefore adds no other packages and runs no install script,
// and users run exactly what was tested. The bundles are built from the sources, not from the
// compiler's output, and only if a source has changed.
//
// `node scripts/bundle.js command` builds only the programs, for `npm start`.
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { builtinModules } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { ASCII_OUTPUT } from "./bundle-ascii.js";
import { deferredBuiltins } from "./bundle-lazy.js";
import { MANUAL_SOURCES, makeManual, manualSources } from "./bundle-manual.js";
import { makePage } from "./bundle-page.js";
import { ordinaryProperties } from "./bundle-private-names.js";
import { STUBBED } from "./bundle-stubs.js";
import { declare } from "./declarations.js";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const CLIENT = "clients/typescript";
const COMMAND = "dist/cjs/holdfast.cjs";

const SERVER = { index: "src/server/index.ts", testing: "src/testing/index.ts" };
/** The entry points, including those that are spawned instead of imported. */
const PROGRAMS = {
  ...SERVER,
  holdfast: "src/cli/main.ts",
  node: "src/server/main.ts",
  offline: "src/server/offline/main.ts",
  "socket-thread": "src/server/socket-thread.ts",
  "copy-listener": "src/server/copy-listener.ts",
};
/** This program is bundled alone, because `holdfast` keeps its text in memory to start it. */
const WATCHDOG = { watchdog: "src/cli/held/watchdog.ts" };
/** Returns the commit hash, or "" if git is unavailable, as in a packed folder or an image. */
const commit = () => {
  const { stdout } = spawnSync("git", ["rev-parse", "--short", "HEAD"], { cwd: ROOT });
  return String(stdout ?? "").trim();
};
const FOR_NODE = {
  index: `${CLIENT}/node/index.ts`,
  redlock: `${CLIENT}/redlock/index.ts`,
  opentelemetry: `${CLIENT}/opentelemetry/index.ts`,
};
const FOR_BROWSERS = { browser: `${CLIENT}/browser/index.ts` };

/**
 * Returns the latest modification time of the files below `path`, ignoring generated files.
 * @type {(path: string) => number}
 */
function changedMs(path) {
  const status = statSync(path);
  if (!status.isDirectory()) return status.mtimeMs;
  const inner = readdirSync(path).filter(name => name !== "dist" && name !== "node_modules");
  return Math.max(0, ...inner.map(name => changedMs(join(path, name))));
}

/**
 * Rewrites the paths by which the programs find each other, because the bundles share a folder.
 * @type {Record<string, string>}
 */
const PROGRAM_PATHS = {
  'new URL("../../server/main.js"': 'new URL("./node.cjs"',
  'new URL("../../server/offline/main.js"': 'new URL("./offline.cjs"',
  'new URL("./copy-listener.js"': 'new URL("./copy-listener.cjs"',
  'new URL("./watchdog.js"': 'new URL("./watchdog.cjs"',
  'new URL("./socket-thread.js"': 'new URL("./socket-thread.cjs"',
};
/** @type {import("vite").Plugin} */
const programPaths = {
  name: "program-paths",
  // The IDs of modules have forward slashes even on Windows, which `join` converts.
  transform: (code, id) =>
    ["src/cli", "src/server/socket-threads.ts", "src/server/client-sockets.ts"].some(path =>
      join(id).startsWith(join(ROOT, path)),
    )
      ? code.replace(/new URL\("[^"]+"/g, found => PROGRAM_PATHS[found] ?? found)
      : null,
};

const isStubbed = (/** @type {string} */ id) =>
  STUBBED.some(name => id.includes(`node_modules/${name}/`));
/** @type {import("vite").Plugin} */
const withoutCompilers = {
  name: "without-compilers",
  load: id => (isStubbed(id) ? "module.exports = undefined;" : null),
};

/**
 * Disables the optional native packages of ws. The client gains nothing from them, and webpack
 * warns if they are missing.
 */
const WITHOUT_NATIVE_PARTS = {
  "process.env.WS_NO_BUFFER_UTIL": "true",
  "process.env.WS_NO_UTF_8_VALIDATE": "true",
};

/**
 * Turns each `require` of a Node module in a CommonJS library into an import. Otherwise the bundle
 * would create its own `require` from `import.meta.url`, which is undefined after esbuild converts
 * the bundle to CommonJS, and the program would not start.
 */
const importedBuiltins = async () =>
  (await import("vite")).esmExternalRequirePlugin({ external: [/^node:/, ...builtinModules] });

/**
 * Bundles for Node, unless `platform` is "browser". Returns the names of the written files.
 * @param {Record<string, string>} inputs
 * @param {string} folder
 * @param {{ format?: "es" | "cjs", platform?: "node" | "browser", define?: Record<string, string>,
 *   plugins?: import("vite").PluginOption[], peers?: string[] }} [options]
 */
async function bundle(
  inputs,
  folder,
  { format = "es", platform = "node", plugins = [], define = {}, peers = [] } = {},
) {
  const { build } = await import("vite");
  const conditions = ["holdfast-source", "module", platform, "production"];
  const extension = format === "es" ? "js" : "cjs";
  const built = await build({
    root: ROOT,
    configFile: false,
    logLevel: "warn",
    plugins: [programPaths, withoutCompilers, ...plugins],
    define: { HOLDFAST_COMMIT: JSON.stringify(commit()), ...define },
    resolve: { conditions },
    ssr: {
      target: platform === "browser" ? "webworker" : "node",
      noExternal: true,
      // ws uses the first two if they are installed.
      external: ["bufferutil", "utf-8-validate", ...peers],
      resolve: { conditions },
    },
    build: {
      ssr: true,
      outDir: join(ROOT, folder),
      emptyOutDir: false,
      copyPublicDir: false,
      target: "es2023",
      minify: false,
      license: { fileName: `LICENSES-${platform}.md` },
      rolldownOptions: {
        input: Object.fromEntries(
          Object.entries(inputs).map(([name, path]) => [name, join(ROOT, path)]),
        ),
        preserveEntrySignatures: "strict",
        output: {
          ...ASCII_OUTPUT,
          format,
          exports: "named",
          entryFileNames: `[name].${extension}`,
          chunkFileNames: `[name]-[hash].${extension}`,
        },
      },
    },
  });
  const { output } = /** @type {import("vite").Rolldown.RolldownOutput} */ (built);
  return output.map(({ fileName }) => fileName);
}

/** Users copy this file, so it includes the licences of everything in it. */
const NOTICE = `/*! holdfast-client, Apache-2.0. Contains msgpackr:
${readFileSync(join(ROOT, "node_modules/msgpackr/LICENSE"), "utf8").trim()}
*/`;

/** Builds `holdfast-client/standalone`, a single file for web pages that use no bundler. */
async function standalone() {
  const { build } = await import("vite");
  await build({
    root: ROOT,
    configFile: false,
    logLevel: "warn",
    resolve: { conditions: ["holdfast-source", "module", "browser", "production"] },
    build: {
      outDir: join(ROOT, CLIENT, "dist/standalone"),
      emptyOutDir: false,
      lib: {
        entry: join(ROOT, FOR_BROWSERS.browser),
        formats: ["es"],
        fileName: () => "holdfast-client.js",
      },
      target: "es2022",
      // In library mode, vite would leave the minification to a later bundler.
      rolldownOptions: { output: { minify: true, postBanner: NOTICE } },
      sourcemap: true,
      copyPublicDir: false,
    },
  });
}

/**
 * Removes what an earlier build left in `folder`.
 * @type {(folder: string, names: string[]) => void}
 */
function keepOnly(folder, names) {
  for (const name of readdirSync(join(ROOT, folder)))
    if (!names.includes(name)) rmSync(join(ROOT, folder, name), { recursive: true });
}

/** Marks a folder as CommonJS, which also covers its `.d.ts` files. */
const writeKind = (/** @type {string} */ folder) =>
  writeFileSync(join(ROOT, folder, "package.json"), '{ "type": "commonjs" }\n');

/**
 * Links the command into node_modules/.bin, which npm does only for dependencies. Windows gets a
 * batch file instead, and another for the `exec` of the npm scripts, which cmd.exe lacks.
 */
function linkCommand() {
  const link = join(ROOT, "node_modules/.bin/holdfast");
  if (process.platform === "win32") {
    writeFileSync(`${link}.cmd`, `@node "%~dp0${join("../..", COMMAND)}" %*\r\n`);
    writeFileSync(join(dirname(link), "exec.cmd"), "@%*\r\n");
  } else if (!existsSync(link)) {
    rmSync(link, { force: true });
    symlinkSync(`../../${COMMAND}`, link);
  }
}

/** Builds the programs as CommonJS, which Node loads faster. Loading dominates a short command. */
async function makePrograms() {
  const watchdog = await bundle(WATCHDOG, "dist/cjs", { format: "cjs" });
  const plugins = [deferredBuiltins, ordinaryProperties];
  const names = await bundle(PROGRAMS, "dist/cjs", { format: "cjs", plugins });
  keepOnly("dist/cjs", [...watchdog, ...names, "types", "ui", "docs"]);
  writeKind("dist/cjs");
  chmodSync(join(ROOT, COMMAND), 0o755);
}

/** Builds the types of the `holdfast` package. ES modules import the same CommonJS code by name. */
function makeTypes() {
  declare(ROOT, [{ folder: "dist/cjs/types", entries: Object.values(SERVER) }]);
}

async function makeClient() {
  const [esm, cjs] = [`${CLIENT}/dist/esm`, `${CLIENT}/dist/cjs`];
  const forNode = { define: WITHOUT_NATIVE_PARTS, peers: ["@opentelemetry/api"] };
  const [modules, browserModules, common, browserCommon] = await Promise.all([
    bundle(FOR_NODE, esm, { ...forNode, plugins: [await importedBuiltins()] }),
    bundle(FOR_BROWSERS, esm, { platform: "browser" }),
    bundle(FOR_NODE, cjs, { ...forNode, format: "cjs" }),
    bundle(FOR_BROWSERS, cjs, { format: "cjs", platform: "browser" }),
    standalone(),
  ]);
  keepOnly(esm, [...modules, ...browserModules]);
  keepOnly(cjs, [...common, ...browserCommon]);
  const entries = Object.values({ ...FOR_NODE, ...FOR_BROWSERS });
  declare(
    ROOT,
    [esm, cjs].map(folder => ({ folder: `${folder}/types`, entries })),
  );
  writeKind(cjs);
  // `holdfast` includes the client too, for users who install only that package.
  rmSync(join(ROOT, "dist/client"), { recursive: true, force: true });
  for (const part of ["esm", "cjs", "standalone"])
    cpSync(join(ROOT, CLIENT, "dist", part), join(ROOT, "dist/client", part), { recursive: true });
}

/**
 * Runs `make` if a file below `sources` is newer than `made`, which it writes last.
 * @type {(made: string, sources: string[], make: () => unknown) => Promise<void>}
 */
async function unlessFresh(made, sources, make) {
  const output = join(ROOT, made);
  const common = ["scripts", "package.json", "package-lock.json"];
  const sourceMs = Math.max(...[...common, ...sources].map(path => changedMs(join(ROOT, path))));
  if (existsSync(output) && statSync(output).mtimeMs >= sourceMs) return;
  console.error(`holdfast: building ${dirname(made)}, since its sources are new`);
  await make();
}

await unlessFresh(COMMAND, ["src", CLIENT], makePrograms);
// `npm ci` removes the link even if the programs are up to date.
linkCommand();
await unlessFresh("dist/cjs/ui/icon.svg.gz", ["src/ui", "src/protocol", CLIENT], () =>
  makePage(ROOT),
);
await unlessFresh(MANUAL_SOURCES, manualSources(ROOT), () => makeManual(ROOT));
if (process.argv[2] !== "command") {
  await unlessFresh("dist/cjs/types/globals.d.ts", ["src", CLIENT], makeTypes);
  await unlessFresh("dist/client/standalone", ["src/protocol", CLIENT], makeClient);
}
