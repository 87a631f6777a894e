/**
 * The packages as users have them: packed by npm, installed into an empty folder without a
 * registry, and run from there. Only this test finds a library that is missing from a bundle, or a
 * file that is missing from the package.
 */
import { execFile } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";
import { Program } from "./harness/program.js";

const execute = promisify(execFile);
const LIMIT_MS = 200_000;

/** Like Node before `require` could load modules, and like Jest. */
const WITHOUT_REQUIRE_OF_MODULES = "--no-experimental-require-module";

let folder: string;

interface Installed {
  readonly directory: string;
  /** The output of npm, without its warnings about this machine's own settings. */
  readonly said: string;
}

/** The packed files, by the names of their packages. */
let packed: ReadonlyMap<string, string>;

/** Both packages at once, since npm takes most of the time to start. */
async function pack(): Promise<ReadonlyMap<string, string>> {
  const both = ["--include-workspace-root", "--workspace", "holdfast-client"];
  const command = ["pack", "--json", "--pack-destination", folder, ...both];
  const { stdout } = await execute("npm", command, { timeout: LIMIT_MS, cwd: ROOT });
  // npm 12 prints an object, and earlier versions print an array.
  const made = Object.values<{ name: string; filename: string }>(JSON.parse(stdout));
  return new Map(made.map(({ name, filename }) => [name, join(folder, filename)]));
}

async function install(name: string): Promise<Installed> {
  const options = { encoding: "utf8", timeout: LIMIT_MS } as const;
  const directory = join(folder, `with-${name}`);
  mkdirSync(directory);
  // Offline: there must be nothing to download.
  const command = ["install", "--offline", packed.get(name) ?? ""];
  const { stdout, stderr } = await execute("npm", command, { ...options, cwd: directory });
  const warnings = stderr.replace(/^npm warn Unknown (user|env|global) config .*\n/gm, "");
  return { directory, said: stdout + warnings };
}

/** Runs a program in the folder of an installed package; returns its output. */
async function run(
  { directory }: Installed,
  [file, code]: readonly [file: string, code: string],
  {
    runtime = process.execPath,
    flags = [],
    endpoints = "",
  }: { runtime?: string; flags?: readonly string[]; endpoints?: string } = {},
): Promise<string> {
  writeFileSync(join(directory, file), code);
  // The tests' preloaded script is outside the folder, so a restricted program could not read it.
  const env = { ...process.env, NODE_OPTIONS: "", HOLDFAST_ENDPOINTS: endpoints };
  const options = { cwd: directory, env, timeout: LIMIT_MS };
  return (await execute(runtime, [...flags, file], options)).stdout.trim();
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "holdfast-install-"));
  packed = await pack();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const LOCKS = `
  const cluster = await startTestCluster();
  const held = await cluster.connect().lock("x").acquire();
  const other = cluster.connect().lock("x").acquire({ waitMs: 0 });
  const error = await cluster.until(other).catch(error => error);
  console.log(held.token > 0, error instanceof WaitTimeoutError);
  await cluster.close();`;

describe("holdfast, installed alone,", () => {
  let installed: Installed;
  let dev: Program | null = null;
  let endpoints = "";

  beforeAll(async () => {
    installed = await install("holdfast");
  });
  afterAll(() => dev?.stop());

  test("adds no other package, and npm prints no warning", () => {
    const { directory, said } = installed;
    expect(said.trim()).toMatch(/^added 1 package in \S+$/);
    const packages = readdirSync(join(directory, "node_modules"));
    expect(packages.filter(name => !name.startsWith("."))).toEqual(["holdfast"]);
  });

  test("contains the security policy", () => {
    expect(readdirSync(join(installed.directory, "node_modules/holdfast"))).toContain(
      "SECURITY.md",
    );
  });

  test("has a cluster, a client and a command", async () => {
    const command = join(installed.directory, "node_modules/.bin/holdfast");
    dev = new Program(relative(ROOT, command), ["dev", "--memory", "--port", "0", "--json"], {});
    const ready = JSON.parse(await dev.says(/^(\{.*\})$/m)) as { endpoints: readonly string[] };
    endpoints = ready.endpoints.join(",");
    expect(ready.endpoints).toHaveLength(3);
    const code = `import { connect } from "holdfast/client";
      const hf = connect();
      await hf.lock("jobs/1").run(({ token }) => hf.kv.put("token", String(token)));
      await hf.close();`;
    await run(installed, ["program.mjs", code], { endpoints });
    const env = { ...process.env, HOLDFAST_ENDPOINTS: endpoints };
    const lock = ["lock", "jobs/1", "--", command, "get", "token"];
    expect(Number((await execute(command, lock, { env })).stdout)).toBeGreaterThan(0);
  });

  test.for([
    ["bun", []],
    ["deno", ["run", "--no-prompt", "--allow-net", "--allow-env"]],
  ] as const)("has a client for %s", async ([name, flags]) => {
    // Without endpoints, the client would connect to whatever runs on the default ports.
    expect(endpoints, "the cluster of the previous test").not.toBe("");
    const runtime = pathOf(name);
    const code = `import { connect, WaitTimeoutError } from "holdfast/client";
      const hf = connect();
      await hf.lock("runtime").run(async () => {
        const error = await hf.lock("runtime").acquire({ waitMs: 1 }).catch(error => error);
        console.log(error instanceof WaitTimeoutError);
      });
      await hf.close();`;
    const said = await run(installed, ["runtime.mjs", code], { runtime, flags, endpoints });
    expect(said).toBe("true");
  });

  test("has a test cluster, for modules and for CommonJS", async () => {
    const imports = `import { WaitTimeoutError } from "holdfast/client";
      import { startTestCluster } from "holdfast/testing";`;
    expect(await run(installed, ["kit.mjs", `${imports}\n${LOCKS}`])).toBe("true true");
    const requires = `const { WaitTimeoutError } = require("holdfast/client");
      const { startTestCluster } = require("holdfast/testing");`;
    const code = `${requires}\n(async () => {${LOCKS}\n})();`;
    const flags = [WITHOUT_REQUIRE_OF_MODULES];
    expect(await run(installed, ["kit.cjs", code], { flags })).toBe("true true");
  });

  test("compiles in TypeScript without @types/node, for modules and for CommonJS", async () => {
    const code = `import { connect, type Client } from "holdfast/client";
      import { startTestCluster } from "holdfast/testing";
      export async function main(): Promise<number> {
        const hf: Client = connect("http://127.0.0.1:2379");
        for await (const { key } of hf.kv.list({ prefix: "a" })) key.toUpperCase();
        await using held = await (await startTestCluster()).connect().lock("x").acquire();
        return held.token;
      }
      // @ts-expect-error: the types are there, so a number is no text.
      export const text: Promise<string> = main();`;
    writeFileSync(join(installed.directory, "program.ts"), code);
    const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
    const strict = ["--noEmit", "--strict", "--target", "es2022", "--types", "", "program.ts"];
    const lib = ["--lib", "es2022,esnext.disposable"];
    for (const module of ["commonjs", "nodenext"]) {
      const settings = [compiler, "--module", module, ...lib, ...strict];
      const compiled = execute(process.execPath, settings, { cwd: installed.directory });
      expect((await compiled.catch(error => error)).stdout).toBe("");
    }
  });

  test("has all documented exports in each entry point", async () => {
    const manifest = join(installed.directory, "node_modules/holdfast/package.json");
    const { exports } = JSON.parse(readFileSync(manifest, "utf8")) as { exports: object };
    const entries = Object.keys(exports).filter(name => !name.endsWith(".json"));
    expect(entries.length).toBeGreaterThan(4);
    const load = (names: string[]): Promise<string> => {
      const code = names.map(name => `await import("${join("holdfast", name)}");`).join("\n");
      return run(installed, ["entries.mjs", code]);
    };
    // Only the adapter may need the optional peer dependency.
    expect(await load(entries.filter(name => !name.endsWith("opentelemetry")))).toBe("");
    const api = "node_modules/@opentelemetry/api";
    cpSync(join(ROOT, api), join(installed.directory, api), { recursive: true });
    expect(await load(entries)).toBe("");
  });
});

describe("holdfast-client, installed alone,", () => {
  let installed: Installed;
  beforeAll(async () => {
    installed = await install("holdfast-client");
  });

  test("adds no other package, and loads as a module and as CommonJS", async () => {
    expect(installed.said.trim()).toMatch(/^added 1 package in \S+$/);
    const names = "[typeof connect, typeof Redlock].join()";
    const imports = `import { connect } from "holdfast-client";
      import { Redlock } from "holdfast-client/redlock";`;
    const modules = await run(installed, ["a.mjs", `${imports}\nconsole.log(${names});`]);
    const requires = `const { connect } = require("holdfast-client");
      const { Redlock } = require("holdfast-client/redlock");`;
    const flags = [WITHOUT_REQUIRE_OF_MODULES];
    const common = await run(installed, ["a.cjs", `${requires}\nconsole.log(${names});`], {
      flags,
    });
    expect([modules, common]).toEqual(["function,function", "function,function"]);
  });

  test("loads its OpenTelemetry adapter with the application's copy of the API", async () => {
    const code = `const { openTelemetry } = require("holdfast-client/opentelemetry");
      console.log(typeof openTelemetry());`;
    await expect(run(installed, ["c.cjs", code])).rejects.toThrow("@opentelemetry/api");
    const api = "node_modules/@opentelemetry/api";
    cpSync(join(ROOT, api), join(installed.directory, api), { recursive: true });
    expect(await run(installed, ["c.cjs", code])).toBe("function");
  });

  test("loads where Node lets programs read their own folder only", async () => {
    const isNew = process.allowedNodeEnvironmentFlags.has("--permission");
    const permission = isNew ? "--permission" : "--experimental-permission";
    const flags = [permission, `--allow-fs-read=${installed.directory}/`];
    const code = `import { connect } from "holdfast-client"; console.log(typeof connect);`;
    expect(await run(installed, ["b.mjs", code], { flags })).toBe("function");
  });

  test("can be bundled: it asks neither for its own URL nor for packages that are missing", () => {
    const dist = join(installed.directory, "node_modules/holdfast-client/dist");
    const files = ["esm/index.js", "esm/redlock.js", "cjs/index.cjs", "cjs/redlock.cjs"];
    const found = files.flatMap(file =>
      readFileSync(join(dist, file), "utf8").match(/import\.meta|bufferutil|utf-8-validate/g),
    );
    // esbuild leaves `import.meta.url` undefined in CommonJS; webpack warns of the packages of ws.
    expect(found.filter(name => name !== null)).toEqual([]);
  });
});
