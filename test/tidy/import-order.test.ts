/**
 * The order of the folders within a module. The compiler cannot enforce the order, because types
 * may refer upward. For example, every command of the state names the type of the whole state.
 */
import { posix } from "node:path";
import { parseSync } from "vite";
import { describe, expect, test } from "vitest";
import { filesLike, type SourceFile } from "./repository.js";

/**
 * At run time, a folder may import only the folders before it, and other modules. Folders in one
 * list may not import each other. `a/*` is the folder with all its subfolders, in any order.
 */
type Order = (string | string[])[];

const REPLICA: Order = [
  "coordinator",
  "kernel/results",
  "kernel/rpc",
  "kernel/clock",
  "kernel/gate",
  "kernel/reads",
  "kernel/proposals",
  "kernel/permissions",
  "kernel/calls",
  "kernel",
  "features/access",
  "features/leases",
  "features/waits",
  "features/watch",
  "features/locks",
  "features/elections",
  "features/queues",
  "features/sequences",
  "features/kv",
  "features/partitions",
  "features/monitoring",
  "features/members",
  "features/jobs",
  "features/recovery",
  "features/activity",
  "features/live",
  "features/namespaces",
  "diagnosis/findings",
  "diagnosis/locks",
  "diagnosis/queues",
  "diagnosis/jobs",
  "diagnosis/partitions",
  "diagnosis/members",
  "diagnosis/backups",
  "diagnosis/state",
  "diagnosis/history",
  "diagnosis",
  "host/leader",
  "host/snapshots",
  "host/skipping",
  "host/apply",
  "host/turns",
  "host/dispatch",
  "host",
  ".",
];

const STATE: Order = [
  "kernel/*",
  "core/*",
  ["features/queues/*", "features/jobs/*", "features/partitions", "features/diagnosis"],
  "features/namespaces",
  "machine/*",
  ".",
];

const CLI: Order = [
  "frame/output",
  "frame",
  "held/windows",
  "held",
  "access",
  "dev",
  "kv",
  "lease",
  "job",
  "notify",
  "lock",
  "crontab",
  "namespace",
  "once",
  "partitions",
  "queue",
  "sequence",
  "backup",
  "diagnosis",
  "cluster",
  ".",
];

const ORDERS = { "src/replica/": REPLICA, "src/state/": STATE, "src/cli/": CLI };
type Root = keyof typeof ORDERS;

/** Returns the name under which the order lists the file's folder, or the folder's own name. */
function placeOf(root: Root, path: string): string {
  const folder = posix.dirname(path.slice(root.length));
  const includes = (name: string) =>
    name.endsWith("/*") && `${folder}/`.startsWith(name.slice(0, -1));
  return ORDERS[root].flat().find(includes) ?? folder;
}

/** `import { type A }` counts, because the compiler keeps such an import for its side effects. */
function runTimeImports({ path, text }: SourceFile): string[] {
  const { program, module } = parseSync(path, text, { lang: "ts" });
  const declared = program.body.flatMap(node => {
    if (!("source" in node) || !node.source) return [];
    const kind = node.type === "ImportDeclaration" ? node.importKind : node.exportKind;
    return kind === "type" ? [] : [node.source.value];
  });
  const dynamic = module.dynamicImports.map(({ moduleRequest: { start, end } }) =>
    text.slice(start + 1, end - 1),
  );
  return [...declared, ...dynamic]
    .filter(source => source.startsWith("."))
    .map(source => posix.join(posix.dirname(path), source));
}

function forbiddenImports(root: Root, file: SourceFile): string[] {
  const rank = (place: string) => ORDERS[root].findIndex(row => [row].flat().includes(place));
  const from = placeOf(root, file.path);
  const isAllowed = (to: string) => to === from || rank(to) < rank(from);
  return runTimeImports(file)
    .filter(target => target.startsWith(root) && !isAllowed(placeOf(root, target)))
    .map(target => `${file.path} imports ${target}`);
}

describe.each(Object.keys(ORDERS) as Root[])("in %s", root => {
  const files = filesLike(new RegExp(`^${root}.*\\.ts$`));

  test("every folder has a place in the order", () => {
    const places = files.map(({ path }) => placeOf(root, path));
    expect(new Set(places)).toEqual(new Set(ORDERS[root].flat()));
  });

  test("a file imports only earlier folders at run time", () => {
    expect(files.flatMap(file => forbiddenImports(root, file))).toEqual([]);
  });
});

test.each([
  ['import { A } from "../jobs/a.js";', 1],
  ['import { type A } from "../jobs/a.js";', 1],
  ['export { A } from "../../host/a.js";', 1],
  ['export * from "../../diagnosis/a.js";', 1],
  ['import "../../index.js";', 1],
  ['/** … */ await import("../jobs/a.js");', 1],
  ['import type { A } from "../jobs/a.js";', 0],
  ['export type { A } from "../jobs/a.js";', 0],
  ['import { A } from "../leases/a.js";', 0],
  ['import { A } from "../../../state/index.js";', 0],
])("in the replica's locks, %s has %i forbidden imports", (text, count) => {
  const path = "src/replica/features/locks/a.ts";
  expect(forbiddenImports("src/replica/", { path, text })).toHaveLength(count);
});

test.each([
  ["kernel", "../core/kv", 1],
  ["core/kv", "../../features/queues/tenants", 1],
  ["features/jobs/slots", "../../queues", 1],
  ["features/queues", "../jobs/slots", 1],
  ["features/queues", "../../machine/system", 1],
  ["core/kv", "../lock", 0],
  ["core/lock", "../kv", 0],
  ["features/jobs/slots", "..", 0],
  ["machine", "../features/jobs/slots", 0],
])("in the state's %s, an import from %s counts as %i forbidden", (from, to, count) => {
  const file = { path: `src/state/${from}/a.ts`, text: `import "${to}/b.js";` };
  expect(forbiddenImports("src/state/", file)).toHaveLength(count);
});
