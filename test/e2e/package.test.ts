/** The output of `npm run package`: the single executable and the wheels, used without Node. */
import { execFile } from "node:child_process";
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Ajv } from "ajv";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT, read, readJson } from "../tidy/repository.js";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { lives } from "./cli/processes.js";
import { freePorts } from "./harness/ports.js";
import { until } from "./harness/until.js";

const PYTHON = pathOf("python");
const execute = promisify(execFile);
const { node_shared: isShared } = process.config.variables as { node_shared?: boolean };
const canEmbed = process.platform === "linux" && isShared !== true;
/** Rewriting and compressing 100 MB takes minutes on an overloaded machine. */
const BUILD_LIMIT_MS = 900_000;

let folder: string;
const at = (...names: string[]): string => join(folder, ...names);

/** With this variable, pip builds offline, using the hatchling of the development environment. */
const build = (...args: string[]) =>
  execute(process.execPath, [join(ROOT, "scripts/package/main.js"), "--out", at("out"), ...args], {
    env: { ...process.env, NODE_OPTIONS: "", PIP_NO_BUILD_ISOLATION: "0" },
  });

/** Starts the executable with no variables other than HOME, TMPDIR, an empty PATH and `more`. */
function start(args: readonly string[], ...more: string[]): Holdfast {
  const variables = ["PATH=", `HOME=${at("home")}`, `TMPDIR=${at("home")}`, ...more];
  return new Holdfast(args, { command: ["env", "-i", ...variables, at("out/holdfast")] });
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "holdfast-package-test-"));
  mkdirSync(at("home"));
});
afterEach(endAll);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("a binary that does not contain Node is rejected", async () => {
  await expect(build("--node", "/bin/sh")).rejects.toThrow(/cannot be embedded.*libnode.*--node/);
});

describe.skipIf(!canEmbed)("the package (needs Linux and a Node without libnode)", () => {
  beforeAll(async () => {
    await build("--python", PYTHON);
  }, BUILD_LIMIT_MS);

  test("runs a node, its threads, the web UI, the watchdog and offline commands", async () => {
    const [client, peer] = (await freePorts(2)).map(port => `http://127.0.0.1:${port}`);
    const urls = [`--listen-client-urls=${client}`, `--listen-peer-urls=${peer}`];
    const node = start(
      ["serve", "--data-dir", at("data"), "--socket-threads", "1", ...urls],
      "NODE_OPTIONS=--max-old-space-size=300",
    );
    await until("the node to serve", async () => (await fetch(`${client}/readyz`)).ok);
    expect(node.out + node.err).toContain("the heap of 300 MiB");
    expect(await (await fetch(`${client}/ui`)).text()).toContain("page.js");
    const findings = await fetch(`${client}/docs/reference/findings.html`);
    expect(await findings.text()).toContain('id="no-majority"');

    const endpoints = `HOLDFAST_ENDPOINTS=${client}`;
    const { out } = await start(["lock", "a", "--", "/usr/bin/env"], endpoints).ended;
    const inherited = out.match(/^(?!HOLDFAST_)\w+(?==)/gm);
    expect(inherited).toEqual(["PATH", "HOME", "TMPDIR"]);

    const script = "echo $$; exec /bin/sleep 600";
    // The watchdog starts after the grant, when a deployment has already deleted the executable.
    const first = start(["lock", "a", "--", "/bin/sh", "-c", script], endpoints);
    await first.printed(/^(\d+)\n/);
    linkSync(at("out/holdfast"), at("deleted"));
    const args = ["lock", "a", "--", "/bin/sh", "-c", script];
    const holder = new Holdfast(args, { command: ["env", "-i", endpoints, at("deleted")] });
    await holder.said(/held by/);
    rmSync(at("deleted"));
    first.signal("SIGTERM");
    const pid = Number(await holder.printed(/^(\d+)\n/));
    holder.signal("SIGKILL");
    await until("the watchdog to stop the command", () => !lives(pid));

    expect((await start(["backup", "save", at("backup")], endpoints).ended).code).toBe(0);
    expect((await start(["backup", "verify", at("backup")]).ended).code).toBe(0);
    node.signal("SIGTERM");
    expect((await node.ended).code).toBe(0);
    expect(readdirSync(at("home"))).toEqual([]);
  });

  test("prints the licences of everything that it contains", async () => {
    const { out } = await start(["licenses"]).ended;
    for (const part of ["Apache License", "## fastify", "## preact", "Node.js is licensed"])
      expect(out).toContain(part);
  });

  test("lists exactly the bundled libraries and Node in valid CycloneDX", () => {
    const text = readFileSync(at("out/holdfast.cdx.json"), "utf8");
    const bom = JSON.parse(text) as { components: { purl: string }[] };
    const schemaOf = (name: string) =>
      readJson(`node_modules/@cyclonedx/cyclonedx-library/res/schema/${name}.SNAPSHOT.schema.json`);
    const ajv = new Ajv({ strict: false, validateFormats: false });
    for (const name of ["spdx", "jsf-0.82"])
      ajv.addSchema(
        schemaOf(name) as object,
        `http://cyclonedx.org/schema/${name}.SNAPSHOT.schema.json`,
      );
    expect(ajv.validate(schemaOf("bom-1.6") as object, bom), ajv.errorsText()).toBe(true);
    expect(text).not.toContain(ROOT);
    expect(text.match(/\w+:\/\/[^/]+/g)).toEqual(["http://cyclonedx.org"]);

    // A comment with its path precedes each module. Emptied modules do not count.
    const MODULE =
      /^\/\/ (\S*node_modules\/(?:@[^/]+\/)?[^/]+)\/.*\n(?!.*\n\tmodule.exports = void 0;)/gm;
    const folders = ["dist/cjs", "dist/client/cjs"].flatMap(dist =>
      readdirSync(join(ROOT, dist))
        .filter(name => name.endsWith(".cjs"))
        .flatMap(name => [...read(`${dist}/${name}`).matchAll(MODULE)].map(([, path]) => path)),
    );
    // The scripts of the web UI and the manual are minified, and have no such comments.
    const ofUi = ["preact", "@preact/signals", "@preact/signals-core", "minisearch", "stemmer"];
    const urls = [...new Set(folders), ...ofUi.map(name => `node_modules/${name}`)].map(path => {
      const { name, version } = readJson(`${path}/package.json`) as Record<string, string>;
      return `pkg:npm/${name?.replace("@", "%40")}@${version}`;
    });
    expect(bom.components.map(({ purl }) => purl).sort()).toEqual(
      [...new Set(urls), `pkg:generic/node@${process.versions.node}`].sort(),
    );
  });

  test("gives pytest a cluster from the wheels alone", async () => {
    const wheels = readdirSync(at("out")).filter(name => name.endsWith(".whl"));
    const promised = /^holdfast_server-.*-py3-none-manylinux_2_(\d+)_/.exec(wheels[1] ?? "")?.[1];
    const symbols = readFileSync(process.execPath, "latin1").matchAll(/\0GLIBC_2\.(\d+)/g);
    expect(Number(promised)).toBeGreaterThanOrEqual(
      Math.max(...[...symbols].map(m => Number(m[1]))),
    );

    await execute(PYTHON, ["-m", "venv", "--without-pip", at("venv")]);
    const python = at("venv/bin/python");
    const install = ["-m", "pip", "--python", python, "install", "--no-index", "--no-deps"];
    await execute(PYTHON, [...install, "--no-compile", ...wheels.map(name => at("out", name))]);
    const licence = `from importlib.metadata import metadata
print(metadata("holdfast-server")["License-Expression"])`;
    expect((await execute(python, ["-c", licence])).stdout).toBe("Apache-2.0\n");
    // pytest and websockets come from the development environment, after the installed wheels.
    const SITE = ["-c", "import site; print(site.getsitepackages()[0], end='')"];
    const site = async (program: string) => (await execute(program, SITE)).stdout;
    writeFileSync(join(await site(python), "development.pth"), await site(PYTHON));
    writeFileSync(
      at("test_lock.py"),
      'def test_lock(holdfast):\n    with holdfast.lock("a") as held:\n        assert held.token\n',
    );
    const options = { cwd: folder, env: { PATH: "" } };
    const { stdout } = await execute(python, ["-m", "pytest", "test_lock.py"], options);
    expect(stdout).toContain("1 passed");
  });
});
