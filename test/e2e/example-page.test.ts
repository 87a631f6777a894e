/** The commands of `examples/README.md`, and the types of the programs. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { PATHS, ROOT } from "../tidy/repository.js";
import { Cluster } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";

const execute = promisify(execFile);

let cluster: Cluster;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  // What `pip install` and npx would find.
  const programs = ["clients/python/.venv/bin", "node_modules/.bin"].map(path => join(ROOT, path));
  const PATH = [...programs, process.env.PATH, dirname(pathOf("go"))].join(":");
  env = {
    ...process.env,
    ...GO_BUILD,
    PATH,
    PYTHONUNBUFFERED: "1",
    PYTHONDONTWRITEBYTECODE: "1",
    HOLDFAST_ENDPOINTS: cluster.endpoints.join(),
  };
});
afterAll(() => cluster?.close());

// If its input is a socket, bash reads ~/.bashrc, which may change the PATH.
const shell = async (command: string): Promise<string> =>
  (await execute("bash", ["--norc", "-c", command], { cwd: ROOT, env, timeout: 60_000 })).stdout;

/** A process that runs until it is stopped. */
function start(command: string): { readonly child: ChildProcess; said: string } {
  const child = spawn("bash", ["-c", `exec ${command}`], {
    cwd: ROOT,
    env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const running = { child, said: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    running.said += text;
  });
  return running;
}

/** Examples that run until they are stopped, and what they print when they work. */
const SERVING: readonly (readonly [RegExp, RegExp])[] = [
  [/scheduler\.js/, /is done/],
  [/worker-fleet\/worker\.js/, /leads/],
  [/orders\/worker\.js/, /ready/],
  [/tenants\/worker\.js/, /ready/],
  [/python\/worker\.py/, /ready/],
  [/follower/, /continues at/],
  [/instance\.js/, /ready/],
  [/caller\.js/, /hello from/],
  [/holdfast\.rb work/, /is done/],
];

/** Compiles the program of a `go run` command, because `go run` does not forward SIGTERM. */
async function compiled(command: string, output: string): Promise<string> {
  const [, go, source, rest] = /^(go .*) run (\S+)(.*)$/.exec(command) ?? [];
  if (go === undefined) return command;
  await execute("bash", ["--norc", "-c", `${go} build -o ${output} ${source}`], { cwd: ROOT, env });
  return `${output}${rest}`;
}

test("the commands have the described results, in their order", async () => {
  const commands = blocksOf("examples/README.md", "sh")
    // The `java` suite runs the Spring example without installing anything.
    .filter(block => !block.includes("mvn "))
    .flatMap(block => block.trimEnd().split("\n"))
    .filter(command => !command.startsWith("pip install "))
    .map(command => command.replace(/^npx /, ""));
  const said = new Map<string, string>();
  const running: ReturnType<typeof start>[] = [];
  const folder = mkdtempSync(join(tmpdir(), "holdfast-examples-"));
  try {
    for (const [at, command] of commands.entries()) {
      const runnable = await compiled(command, join(folder, `program-${at}`));
      const [, isReady] = SERVING.find(([program]) => program.test(command)) ?? [];
      if (isReady === undefined) {
        said.set(command, await shell(runnable));
        continue;
      }
      const program = start(runnable);
      running.push(program);
      await cluster.until(`${command} to work`, () => isReady.test(program.said));
    }
    expect(said.size + running.length).toBe(commands.length);
    const of = (part: string) => [...said].find(([command]) => command.includes(part))?.[1];
    expect(of("range reports/")).toMatch(/reports\/sales\/\S+Z\s.*15 sold/);
    expect(of("order.js")).toBe("5 words\n");
    expect(of("who fleet/leader")).toContain("holds");
    expect(of("yield fleet/leader")).toContain("asked");
    expect(of("shop.js")).toContain("ada has bought for 210");
    expect(of("range accounts/")).toContain("edsger-20");
    expect(of("customers.js")).toContain("acme has received everything");
    expect(of("holdfastotel")).toContain("for acme in trace");
    expect(of("cron.sh")).toBe("hello\n");
    const ends = running.map(({ child }) => new Promise(resolve => child.once("exit", resolve)));
    for (const { child } of running) child.kill("SIGTERM");
    expect(await Promise.all(ends)).toEqual(running.map(() => 0));
  } finally {
    for (const { child } of running) child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  }
});

test("the programs' types are consistent with their comments", async () => {
  const programs = PATHS.filter(path => /^examples\/(?!testing\/).*\.js$/.test(path));
  expect(programs.length).toBeGreaterThan(4);
  const folder = mkdtempSync(join(ROOT, "dist/examples-"));
  try {
    const compilerOptions = {
      module: "nodenext",
      target: "es2022",
      lib: ["ES2023", "ESNext.Disposable"],
      types: ["node"],
      strict: true,
      noUncheckedIndexedAccess: true,
      exactOptionalPropertyTypes: true,
      allowJs: true,
      checkJs: true,
      noEmit: true,
      skipLibCheck: true,
    };
    const files = programs.map(path => join(ROOT, path));
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
    const { stdout } = await execute(join(ROOT, "node_modules/.bin/tsc"), ["-p", folder]).catch(
      error => error as { stdout: string },
    );
    expect(stdout).toBe("");
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
