/**
 * The table of modules: which may import which. The compiler enforces it through project
 * references, which are transitive; the tidy tests compare both the references and every import
 * with this.
 */

/** Modules that use no Node API, promise, clock or randomness except those that are injected. */
export const PURE_MODULES = ["src/base", "src/protocol", "src/raft", "src/state"] as const;
/** Modules that do I/O only through ports, with completions. */
export const PORT_MODULES = ["src/storage", "src/peer", "src/log", "src/replica"] as const;

export interface Project {
  /** The modules, or parts of modules, that it may import besides itself. */
  readonly mayImport: readonly string[];
  /** The npm packages that it may import. */
  readonly packages: readonly string[];
  /** May it import Node's built-in modules? */
  readonly node: boolean;
}

const sandboxed = (mayImport: readonly string[], packages: readonly string[] = []): Project => ({
  mayImport,
  packages,
  node: false,
});
const open = (mayImport: readonly string[], packages: readonly string[] = []): Project => ({
  mayImport,
  packages,
  node: true,
});

/** Everything below src except the programs and the test kit. */
const ALL_OF_SRC = [
  "src/base",
  "src/protocol",
  "src/raft/message",
  "src/raft",
  "src/storage",
  "src/state",
  "src/peer",
  "src/log/port",
  "src/log",
  "src/replica/coordinator",
  "src/replica",
  "src/transport",
  "src/api",
  "src/etcd",
  "src/metrics",
] as const;
const BELOW_APIS = ["src/base", "src/protocol", "src/replica/coordinator"] as const;
const CLIENT = ["clients/typescript/core", "clients/typescript/node"] as const;
const CLIENT_PACKAGES = ["msgpackr"] as const;

/**
 * Every composite project. A project inside another (raft/message, log/port, replica/coordinator)
 * is the part of its module that others may import; it never imports the module around it.
 */
export const PROJECTS: Readonly<Record<string, Project>> = {
  "src/base": sandboxed([]),
  "src/protocol": sandboxed([], ["typebox"]),
  "src/cron": sandboxed([]),
  "src/zoneinfo": open(["src/cron"]),
  "src/raft/message": sandboxed(["src/base"]),
  "src/raft": sandboxed(["src/base", "src/raft/message"]),
  "src/storage": sandboxed(["src/base", "src/raft/message"]),
  "src/state": sandboxed(["src/base", "src/protocol"]),
  "src/peer": sandboxed(["src/base", "src/raft/message"]),
  "src/log/port": sandboxed(["src/base"]),
  "src/log": sandboxed([
    "src/base",
    "src/raft/message",
    "src/raft",
    "src/storage",
    "src/peer",
    "src/log/port",
  ]),
  "src/replica/coordinator": sandboxed(["src/base", "src/protocol", "src/log/port"]),
  "src/replica": sandboxed([
    "src/base",
    "src/protocol",
    "src/cron",
    "src/state",
    "src/log/port",
    "src/replica/coordinator",
  ]),
  "src/transport": open(["src/base"], ["pino"]),
  "src/api": open(
    [...BELOW_APIS, "src/transport"],
    ["fastify", "@fastify/websocket", "ws", "msgpackr", "nanoid", "typebox"],
  ),
  "src/etcd": open(
    [...BELOW_APIS, "src/transport", "src/api"],
    ["fastify", "@fastify/websocket", "ws", "protobufjs"],
  ),
  "src/metrics": open([...BELOW_APIS, "src/api"], ["fastify", "prom-client"]),
  "src/server": open(
    [...ALL_OF_SRC, "src/cron", "src/zoneinfo"],
    ["commander", "fastify", "nanoid", "pino", "yaml"],
  ),
  "src/cli": open(
    ["src/protocol", "src/cron", "src/zoneinfo", ...CLIENT],
    ["commander", "nanoid", "string-width"],
  ),
  "src/ui": sandboxed(
    ["src/protocol", ...CLIENT, "clients/typescript/browser"],
    ["preact", "@preact/signals", "minisearch", "stemmer"],
  ),
  "src/testing": open([...ALL_OF_SRC, "src/server", ...CLIENT]),
  "clients/typescript/core": sandboxed(["src/protocol"], CLIENT_PACKAGES),
  "clients/typescript/node": open(
    ["src/protocol", "clients/typescript/core"],
    [...CLIENT_PACKAGES, "ws"],
  ),
  "clients/typescript/browser": sandboxed(
    ["src/protocol", "clients/typescript/core"],
    CLIENT_PACKAGES,
  ),
  "clients/typescript/redlock": open(["src/protocol", "clients/typescript/core"]),
  "clients/typescript/opentelemetry": open(["clients/typescript/core"], ["@opentelemetry/api"]),
  bench: open(
    [...ALL_OF_SRC, "src/server", "src/testing", ...CLIENT],
    ["ioredis", "msgpackr", "redlock", "undici", "ws"],
  ),
  "test/sim": open(
    [
      ...ALL_OF_SRC,
      "src/server",
      "src/testing",
      "clients/typescript/core",
      "test/checker/core",
      "test/checker",
    ],
    ["vite", "vitest"],
  ),
  // It checks all others, and so must not depend on them.
  "test/checker/core": sandboxed([]),
  "test/checker": open(["test/checker/core"]),
};

/**
 * The packages of this repository: imported by name only, since a relative path fails at run time.
 */
export const WORKSPACES: Readonly<
  Record<string, { readonly folder: string; readonly project: string }>
> = {
  "holdfast-protocol": { folder: "src/protocol", project: "src/protocol" },
  "holdfast-client": { folder: "clients/typescript", project: "clients/typescript/node" },
};

/** The innermost project that contains a path, or null: tests, examples, tools. */
export function projectOf(path: string): string | null {
  if (path.endsWith(".test.ts")) return null;
  let best: string | null = null;
  for (const name of Object.keys(PROJECTS)) {
    if (path.startsWith(`${name}/`) && name.length > (best?.length ?? 0)) best = name;
  }
  return best;
}

/** The modules, each of which is described in its README.md. */
export const MODULES: readonly string[] = [
  ...PURE_MODULES,
  ...PORT_MODULES,
  "src/cron",
  "src/zoneinfo",
  "src/transport",
  "src/api",
  "src/etcd",
  "src/metrics",
  "src/server",
  "src/cli",
  "src/testing",
  "src/ui",
  "clients/typescript",
  "bench",
  "test/checker",
];

const inModules = (modules: readonly string[], path: string): boolean =>
  modules.some(module => path.startsWith(`${module}/`));

export const isDeterministic = (path: string): boolean =>
  inModules(PURE_MODULES, path) || inModules(PORT_MODULES, path);
