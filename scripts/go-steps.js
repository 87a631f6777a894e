// Checks and tests every Go module under clients/go. `npm test` includes these steps, and
// `node scripts/go-steps.js` runs them alone. With `--warm`, it only fills Go's build cache.
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { TEST_ENVIRONMENT } from "./test-environment.js";

const STATICCHECK = ["run", "honnef.co/go/tools/cmd/staticcheck@v0.8.2"];

function execute(cwd, command, args) {
  const env = { ...process.env, ...TEST_ENVIRONMENT };
  const options = { cwd, env, encoding: "utf8", maxBuffer: 1 << 28 };
  const { status, stdout, stderr, error } = spawnSync(command, args, options);
  return { ok: status === 0, output: error ? String(error) : stdout + stderr };
}

function modules(root) {
  const folder = join(root, "clients/go");
  const files = readdirSync(folder, { recursive: true }).filter(
    file => basename(file) === "go.mod",
  );
  return files.map(file => dirname(join(folder, file))).sort();
}

/** Reads the output of `go test -json`, and keeps only the output of what has failed. */
function testResults({ ok, output }) {
  const texts = new Map();
  const shown = [];
  let passedTests = 0;
  for (const line of output.split("\n").filter(Boolean)) {
    if (!line.startsWith("{")) {
      shown.push(`${line}\n`);
      continue;
    }
    const { Action, Package, Test, Output = "" } = JSON.parse(line);
    const id = `${Package} ${Test}`;
    texts.set(id, (texts.get(id) ?? "") + Output);
    if (Action === "pass" && Test !== undefined) passedTests += 1;
    if (Action === "pass" || (Action === "skip" && Test === undefined)) texts.delete(id);
  }
  return { ok, passedTests, output: [...shown, ...texts.values()].join("") };
}

/** Runs the steps one by one, and yields the result of each. */
export function* goSteps(root) {
  if (!execute(root, "go", ["version"]).ok) {
    console.log("\nThe client for Go is not tested, because the go command is not installed");
    return;
  }
  const staticcheck = execute(root, "go", [...STATICCHECK, "-version"]);
  if (!staticcheck.ok) console.log(`\nstaticcheck is skipped: ${staticcheck.output}`);
  for (const folder of modules(root)) {
    const go = (...args) => execute(folder, "go", args);
    const steps = {
      gofmt() {
        const { ok, output } = execute(folder, "gofmt", ["-d", "."]);
        return { ok: ok && output === "", output };
      },
      vet: () => go("vet", "./..."),
      ...(staticcheck.ok ? { staticcheck: () => go(...STATICCHECK, "./...") } : {}),
      tests: () => testResults(go("test", "-race", "-json", "-count=1", "-timeout=8m", "./...")),
    };
    for (const [name, step] of Object.entries(steps)) {
      const title = `${relative(root, folder)}: ${name}`;
      const startedMs = Date.now();
      console.log(`\n== ${title}`);
      const { ok, output, passedTests } = step();
      const seconds = ((Date.now() - startedMs) / 1000).toFixed(1);
      console.log(`${output}== ${title}: ${ok ? "ok" : "failed"} (${seconds} s)`);
      yield { title, ok, passedTests, messages: [output] };
    }
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = fileURLToPath(new URL("..", import.meta.url));
  if (process.argv.includes("--warm")) {
    for (const folder of modules(root)) {
      execute(folder, "go", [...STATICCHECK, "./..."]);
      execute(folder, "go", ["test", "-race", "-run=^$", "./..."]);
    }
  } else if ([...goSteps(root)].some(({ ok }) => !ok)) {
    process.exitCode = 1;
  }
}
