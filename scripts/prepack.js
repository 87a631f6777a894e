// Builds the packages whenever npm is about to use them: after `npm ci` in a checkout, before `npm
// pack`, and in the clone that `npm install git+…` creates. It runs as `postprepare` and `prepack`,
// because npm asks users for permission before it runs a package's `prepare` script.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
/** Options of `npm pack` that must not be passed on to `npm ci`. */
const FOR_PACK = /^npm_config_(workspaces?|json|dry_run|pack_destination)$/i;

function install() {
  const env = Object.entries(process.env).filter(([name]) => !FOR_PACK.test(name));
  const { status } = spawnSync("npm", ["ci"], {
    cwd: ROOT,
    env: Object.fromEntries(env),
    stdio: ["ignore", 2, 2], // stdout belongs to npm pack
    shell: process.platform === "win32",
  });
  if (status !== 0) process.exit(status ?? 1);
}

if (existsSync(new URL("../node_modules/vite", import.meta.url))) await import("./bundle.js");
else if (process.env.npm_lifecycle_event === "prepack") install();
// `npm ci --omit=dev` installs no build tools, and no build is expected.
else console.error("holdfast: not built, since the development dependencies were left out");
