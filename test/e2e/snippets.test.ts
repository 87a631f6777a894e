/**
 * Runs the code in the docs: the TypeScript of the READMEs is compiled with all its types and run
 * against a real node, with definitions for the names that it does not declare; so are the commands
 * of the README and of the guide for scripts.
 */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, read } from "../tidy/repository.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";
import { until } from "./harness/until.js";

const execute = promisify(execFile);
const PAGES = [
  "README.md",
  "clients/typescript/README.md",
  "src/testing/README.md",
  "docs/concepts/choosing-a-lock.md",
  "docs/guides/keys.md",
  "docs/guides/partitions.md",
  "docs/guides/queues.md",
  "docs/guides/sequences.md",
  "docs/guides/services.md",
  "docs/guides/tracing.md",
  "docs/reference/queue-rules.md",
];
const LIMIT_MS = 180_000;

const snippets = PAGES.flatMap(path =>
  blocksOf(path, "ts").map((code, at) => ({ path, at, code })),
);

/** Definitions of the names that snippets use without declaring them. */
const STAGE = `
import { type Client, connect, type Held } from "holdfast/client";

export const called = new Set<string>();

let reportWork = (): void => {};
export const firstWork = new Promise<void>(resolve => (reportWork = resolve));

export interface Stage {
  readonly hf: Client;
  readonly held: Held;
  work(signal: AbortSignal, token?: number): Promise<void>;
  sql(parts: TemplateStringsArray, ...values: readonly unknown[]): Promise<void>;
}

/** Another client, whose changes a watch may wait for. */
async function disturb(): Promise<void> {
  const other = connect(undefined, { timeoutMs: 60_000 });
  for (;;) {
    await other.kv.put("state/done", "yes");
    await new Promise(resolve => setTimeout(resolve, 50));
  }
}

export async function stage(): Promise<Stage> {
  const hf = connect();
  void disturb();
  return {
    hf,
    held: await hf.lock(\`stage/\${process.pid}\`).acquire(),
    async work(signal, token) {
      called.add("work");
      signal.throwIfAborted();
      if (token !== undefined && !(token > 0)) throw new Error("a token is a positive number");
      reportWork();
    },
    async sql(parts, ...values) {
      called.add("sql");
      if (values.length + 1 !== parts.length) throw new Error("not called as a tag");
    },
  };
}
`;

const RUNNER = `
import { called, firstWork, stage } from "./stage.js";

const { snippet } = await import(\`./\${process.argv[2]}.js\`);
const finished = snippet(await stage());
// The workers of these pages run forever, so their first work completes the test.
const isEndless = ["README.md", "docs/guides/partitions.md"].includes(process.argv[3] ?? "");
await (isEndless ? Promise.race([finished, firstWork]) : finished);
console.log(JSON.stringify([...called]));
process.exit();
`;

const CONFIGURATION = {
  compilerOptions: {
    module: "nodenext",
    target: "es2022", // Node 20 cannot parse \`await using\`: the compiler can
    lib: ["ES2023", "ESNext.Disposable"],
    types: ["node"],
    strict: true,
    skipLibCheck: true,
    noEmitOnError: true,
    rootDir: ".",
    outDir: "out",
  },
  include: ["*.ts"],
};

/**
 * Converts a snippet to a function: its imports first, and the definitions of undeclared names
 * around it.
 */
function asModule(code: string): string {
  const lines = code.split("\n");
  const imports = lines.filter(line => line.startsWith("import "));
  const body = lines.filter(line => !line.startsWith("import "));
  return [
    ...imports,
    'import type { Stage } from "./stage.js";',
    "export async function snippet({ hf, held, work, sql }: Stage): Promise<void> {",
    "  void [hf, held, work, sql];",
    "  {",
    ...body,
    "  }",
    "}",
  ].join("\n");
}

let cluster: Cluster;
let node: Node;
let folder: string;
let environment: NodeJS.ProcessEnv;

async function compile(): Promise<void> {
  // Within the package, so that imports of its own name resolve as in a program that has it
  // installed.
  mkdirSync(join(ROOT, "dist"), { recursive: true });
  folder = mkdtempSync(join(ROOT, "dist/snippets-"));
  writeFileSync(join(folder, "stage.ts"), STAGE);
  writeFileSync(join(folder, "run.ts"), RUNNER);
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(CONFIGURATION));
  snippets.forEach(({ code }, i) => {
    writeFileSync(join(folder, `snippet${i}.ts`), asModule(code));
  });
  await execute(join(ROOT, "node_modules/.bin/tsc"), ["-p", folder]).catch(error => {
    throw new Error(`the docs' snippets do not compile:\n${(error as { stdout: string }).stdout}`);
  });
}

beforeAll(async () => {
  cluster = await Cluster.start(1);
  [node] = cluster.nodes as [Node];
  environment = { ...process.env, HOLDFAST_ENDPOINTS: node.url };
  await compile();
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true, force: true });
});

describe("the TypeScript of", () => {
  test.each(snippets.map(({ path, at, code }, i) => ({ path, at: at + 1, code, i })))(
    "$path, block $at, has the described result",
    async ({ path, code, i }) => {
      const program = [join(folder, "out/run.js"), `snippet${i}`, path];
      const { stdout } = await execute(process.execPath, program, {
        env: environment,
        timeout: LIMIT_MS,
      });
      const called = JSON.parse(stdout.trim().split("\n").at(-1) ?? "") as string[];
      const calls = (name: string): boolean => new RegExp(`(?<![.\\w])${name}[(\`]`).test(code);
      const named = ["work", "sql"].filter(calls);
      expect(called.sort()).toEqual(named.sort());
      if (!code.includes('"state/42", "done"')) return;
      const { body } = await node.post("/v1/kv/get", { key: "state/42" });
      expect(body).toMatchObject({ value: "done" });
    },
  );
});

describe("the commands of", () => {
  const commandsOf = (page: string): readonly string[] =>
    blocksOf(page, "sh")
      .filter(block => !/^(git|npm) /m.test(block)) // how to install: see test/e2e/install.test.ts
      .flatMap(block =>
        block
          .replace(/\\\n\s*/g, "")
          .trimEnd()
          .split("\n"),
      );

  const inShell = () => {
    const env = { ...environment, PATH: `${join(ROOT, "node_modules/.bin")}:${process.env.PATH}` };
    return { cwd: ROOT, env, timeout: LIMIT_MS };
  };

  /** Runs a shell command; returns its output. Rejects unless it ends with 0. */
  async function shell(command: string): Promise<string> {
    const here = command.replaceAll("127.0.0.1:2379", new URL(node.url).host);
    return (await execute("bash", ["-c", here], inShell())).stdout;
  }

  test("the README show what they print while one terminal waits for the other", async () => {
    const [holding = "", ...others] = commandsOf("README.md");
    expect(holding).toContain("holdfast lock jobs/42 -- sleep 5");
    expect(others).toEqual([]);
    const end = join(folder, "end");
    const untilEnd = `bash -c 'until [ -e ${end} ]; do sleep 0.05; done'`;
    const held = shell(holding.replace("sleep 5", untilEnd));
    await until("the lock to be held", async () => {
      const { body } = await node.post("/v1/lock/inspect", { name: "jobs/42" });
      return (body.holders as unknown[]).length > 0;
    });
    const [shown = ""] = blocksOf("README.md", "console");
    const [prompt = "", ...lines] = shown.trimEnd().split("\n");
    const waiting = execute("bash", ["-c", prompt.replace(/^\$ /, "")], inShell());
    let said = "";
    waiting.child.stderr?.on("data", text => {
      said += text;
    });
    await until("the second terminal to say that it waits", async () => said.includes("\n"));
    writeFileSync(end, "");
    const { stdout, stderr } = await waiting;
    await held;
    const anyHolder = (text: string): string => text.replace(/by \S+ for \d+ \w+/, "by");
    expect(anyHolder(stderr + stdout)).toBe(anyHolder(`${lines.join("\n")}\n`));
  });

  test("the guide for work queues have the described results", async () => {
    const commands = commandsOf("docs/guides/queues.md");
    const said = new Map<string, string>();
    for (const command of commands) said.set(command, await shell(command));
    expect(said.get("holdfast queue items orders")).toMatch(/ready .*"a8"/);
    expect(commands.length).toBeGreaterThan(3);
  });

  test("the guide for scripts have the described results", async () => {
    const commands = commandsOf("docs/guides/shell.md").filter(line => line.includes(" -- echo "));
    expect(commands.length).toBeGreaterThan(6);
    for (const command of commands) {
      const [, words] = / -- echo (.*)$/.exec(command) ?? [];
      expect([command, await shell(command)]).toEqual([command, `${words}\n`]);
    }
  });

  test("the guide for other languages take a lock", async () => {
    const [command = ""] = commandsOf("docs/guides/other-languages.md");
    expect(JSON.parse(await shell(command))).toMatchObject({ token: expect.any(Number) });
  });
});

describe("the metrics", () => {
  test("in the reference are those of a node", async () => {
    await node.post("/v1/kv/get", { key: "nothing" });
    const text = await (await fetch(`${node.url}/metrics`)).text();
    const served = [...text.matchAll(/^# TYPE (holdfast_\w+)/gm)].map(match => match[1]);
    const table = read("docs/reference/metrics.md");
    const told = [...table.matchAll(/`(holdfast_\w+)`/g)].map(match => match[1]);
    expect([...told].filter(name => name !== "holdfast_").sort()).toEqual(served.sort());
  });
});
