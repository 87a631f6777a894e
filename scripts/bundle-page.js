// Builds the web UI (src/ui) into dist/cjs/ui. The code and its libraries become one file, and all
// files are compressed ahead of time, in the form that nodes serve.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

const OUTPUT = "dist/cjs/ui";
/** These files are concatenated in this order. */
const STYLES = [
  "page.css",
  "figures.css",
  "jobs.css",
  "problems.css",
  "queue.css",
  "tenants.css",
  "actions/failure.css",
  "narrow.css",
];

/**
 * Empties the descriptions in the error table. Only nodes and the manual use them, whereas the web
 * UI shows the messages that nodes send.
 * @type {import("vite").Plugin}
 */
const withoutErrorTexts = {
  name: "without-error-texts",
  enforce: "pre",
  transform: (code, id) =>
    id.endsWith("/src/protocol/errors.ts")
      ? code.replace(/^export const ERRORS = \{$.*?^\}/ms, table =>
          table.replace(/"(?:[^"\\\n]|\\.)*"/g, '""'),
        )
      : null,
};

const inCore = (/** @type {string} */ name) => `/clients/typescript/core/${name}.ts`;

/** The parts of the client that `PageClient` and `Credentials` in src/ui/connection.ts exclude. */
const UNUSED = [
  "cluster/cluster",
  "cluster/leases",
  "connection/discovery",
  "connection/move",
  "hook/hook",
  "job/job-control",
  "job/schedule",
  "job/worker-sessions",
  "kv/kv",
  "kv/registry",
  "lock/acquire",
  "lock/election",
  "lock/held",
  "partition/partitions",
  "queue/queue-claims",
  "queue/queue-pushes",
  "queue/queue-tenants",
  "queue/queue-worker",
  "request/token-check",
  "request/wait-reserve",
  "session/lease",
  "session/lease-request",
  "session/shared-session",
].map(inCore);

/**
 * Empties those classes, because a bundler keeps whatever any method of the client refers to.
 * @type {import("vite").Plugin}
 */
const withoutUnusedClasses = {
  name: "without-unused-classes",
  enforce: "pre",
  transform: (code, id) =>
    UNUSED.some(path => id.endsWith(path))
      ? code.replace(/^(export class \w+).*?^\}$/gms, "$1 {}")
      : null,
};

/** The web UI has no leases, and its client has a single endpoint. */
const IDLE = ["connection/placement", "request/one-cluster", "session/keepalive"].map(inCore);

/**
 * Empties the private methods of those classes. The client still calls their public methods.
 * @type {import("vite").Plugin}
 */
const withoutIdleWork = {
  name: "without-idle-work",
  enforce: "pre",
  transform: (code, id) =>
    IDLE.some(path => id.endsWith(path))
      ? code.replace(/^( {2}#\w+)\(.*?^ {2}\}$/gms, "$1() {}")
      : null,
};

/** The functions that only the excluded parts of the client call. */
const STUBS = new Map([
  [inCore("connection/address-rules"), ["parseDiscover"]],
  [inCore("lock/lock"), ["runWithLock"]],
  [inCore("queue/json-codec"), ["jsonCodec"]],
  [inCore("queue/queue-tenants"), ["configureTenants", "limitTenant", "listTenants"]],
  [inCore("session/close-leases"), ["closeLeases"]],
]);

/**
 * Makes those functions return null.
 * @type {import("vite").Plugin}
 */
const withStubs = {
  name: "with-stubs",
  enforce: "pre",
  transform: (code, id) => {
    const [, names] = [...STUBS].find(([path]) => id.endsWith(path)) ?? [];
    if (names === undefined) return null;
    const rest = code.replace(
      new RegExp(`export (async function|function|const) (${names.join("|")})\\b`, "g"),
      "$1 $2Unused",
    );
    return [rest, ...names.map(name => `export const ${name} = () => null;`)].join("\n");
  },
};

/** @param {string} root */
export async function makePage(root) {
  const { build } = await import("vite");
  const source = join(root, "src/ui");
  const output = join(root, OUTPUT);
  rmSync(output, { recursive: true, force: true });
  mkdirSync(output, { recursive: true });
  const built = await build({
    root,
    configFile: false,
    logLevel: "warn",
    plugins: [withoutErrorTexts, withoutUnusedClasses, withoutIdleWork, withStubs],
    resolve: {
      conditions: ["holdfast-source", "module", "browser", "production"],
      alias: [
        {
          find: /^holdfast-client$/,
          replacement: join(root, "clients/typescript/browser/index.ts"),
        },
      ],
    },
    oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
    build: {
      write: false,
      lib: { entry: join(source, "main.tsx"), formats: ["es"], fileName: () => "page.js" },
      license: { fileName: "LICENSES.md" },
      // The styles use `light-dark()`, so browsers from 2024 on are required anyway.
      target: "es2022",
      rolldownOptions: { output: { minify: true, comments: false } },
      copyPublicDir: false,
    },
  });
  const [{ output: files }] = /** @type {[import("vite").Rolldown.RolldownOutput]} */ (built);
  /** @type {(name: string, content: string | Uint8Array) => void} */
  const pack = (name, content) =>
    writeFileSync(join(output, `${name}.gz`), gzipSync(content, { level: 9 }));
  for (const file of files) pack(file.fileName, file.type === "chunk" ? file.code : file.source);
  const plain = (/** @type {string} */ name) => readFileSync(join(source, name), "utf8");
  // Strip comments, indentation and the spaces around punctuation.
  const styles = STYLES.map(plain).join("");
  pack(
    "page.css",
    styles.replace(/\/\*.*?\*\/|^\s+/gms, "").replace(/ (?=\{)|(?<=[{};,])\n|(?<=:) /g, ""),
  );
  for (const name of ["page.html", "icon.svg"]) pack(name, plain(name));
}
