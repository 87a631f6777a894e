// `npm run tags`. See "Making a release" in docs/internals/releasing.md.
import { ROOT } from "../test/commands.js";
import { createTags, missingTags } from "./tags.js";

const USAGE = `Usage:
  npm run tags               create the missing tags of the releases in the changelog
  npm run tags -- --dry-run  only list those tags

The command never moves a tag, and pushes nothing.`;

const args = process.argv.slice(2);
if (args.some(arg => arg !== "--dry-run")) {
  console.error(USAGE);
  process.exit(args[0] === "--help" ? 0 : 2);
}
// npm keeps the flag for itself if the `--` before it is missing.
const isDryRun = args.length > 0 || process.env.npm_config_dry_run === "true";
try {
  const tags = missingTags(ROOT);
  if (!isDryRun) createTags(ROOT, tags);
  for (const { name, commit } of tags)
    console.log(`${isDryRun ? "missing" : "created"} ${commit.slice(0, 8)} ${name}`);
  if (tags.length === 0) console.log("No tag is missing.");
} catch (error) {
  console.error(`npm run tags: ${/** @type {Error} */ (error).message}`);
  process.exitCode = 1;
}
