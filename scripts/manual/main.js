// `npm run manual` writes the manual to dist/manual, as a static site for any web server.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSite, writeCreatingFolder } from "./site.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const OUTPUT = join(ROOT, "dist/manual");

const { files } = await buildSite(ROOT, { hasWebUi: false });
rmSync(OUTPUT, { recursive: true, force: true });
for (const [address, content] of files) writeCreatingFolder(join(OUTPUT, address), content);
console.log(`Wrote ${files.size} files to ${OUTPUT}`);
