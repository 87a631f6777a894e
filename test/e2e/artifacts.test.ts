/** `npm run artifacts`, with the real tools. The command checks each file that it builds. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { run, runOrThrow } from "../../scripts/test/commands.js";
import { ROOT, read } from "../tidy/repository.js";

/** The first run downloads the tools, and each of two executables is compressed. */
const LIMIT_MS = 3_600_000;

const scratch = mkdtempSync(join(tmpdir(), "holdfast-artifacts-test-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** The downloads need the certificates that vitest.config.ts has put aside. */
const ENV = { NODE_OPTIONS: "", NODE_EXTRA_CA_CERTS: process.env.REGISTRY_CA_CERTS };

const artifacts = (...args: string[]) =>
  run(["npm", "run", "artifacts", "--", ...args], { env: ENV });

const EXPECTED = [
  ...["holdfast-V.tgz", "holdfast-client-V.tgz", "holdfast-chart-V.tgz"],
  ...["x64", "arm64"].flatMap(cpu => [
    `holdfast-V-linux-${cpu}`,
    `holdfast-V-linux-${cpu}.cdx.json`,
  ]),
  ...["x86_64", "aarch64"].map(cpu => `holdfast_server-V-py3-none-manylinux_${cpu}.whl`),
  ...["holdfast_client-V-py3-none-any.whl", "holdfast_client-V.tar.gz"],
  ...["holdfast-maven-V.zip", "holdfast-reference-V.tar.gz"],
  ...["holdfast", "holdfastgocron", "holdfastotel"].map(module => `${module}-go-V.zip`),
];

const withoutVersions = (name: string) =>
  name.replace(/\d+\.\d+\.\d+(-dev|\.dev0)?/, "V").replace(/manylinux_2_\d+/, "manylinux");

test("builds every artifact with its checksum, and creates no tag", {
  timeout: LIMIT_MS,
}, async () => {
  const out = join(scratch, "release");
  const tags = await runOrThrow(["git", "tag"]);
  const { ok, output } = await artifacts("--out", out);
  expect(ok, output).toBe(true);

  const names = readdirSync(out).filter(name => name !== "SHA256SUMS");
  expect(names.map(withoutVersions).sort()).toEqual(EXPECTED.toSorted());
  const listed = readFileSync(join(out, "SHA256SUMS"), "utf8").match(/(?<=^\w{64} {2}).+/gm);
  expect(listed).toEqual(names.sort());
  expect(await runOrThrow(["git", "tag"])).toBe(tags);

  const file = (part: string) => join(out, names.find(name => name.includes(part)) ?? "");
  const pages = await runOrThrow(["tar", "-tf", file("-reference-")]);
  for (const language of ["typescript", "python", "java"])
    expect(pages).toContain(`/${language}/index.html\n`);
  const bundle = await runOrThrow(["python3", "-m", "zipfile", "--list", file("-maven-")]);
  expect(bundle).toMatch(/\/holdfast-client\/[^/]+\/holdfast-client-\S+-javadoc\.jar\.sha1 /);
  expect(bundle).not.toMatch(/META-INF|maven-metadata/);
});

test("npm 12 installs the package from git with the manual's command", {
  timeout: LIMIT_MS,
}, async () => {
  const [tools, cwd] = [join(scratch, "npm"), join(scratch, "project")];
  const env = {
    ...ENV,
    PATH: [join(tools, "node_modules/.bin"), process.env.PATH].join(delimiter),
  };
  await runOrThrow(["npm", "install", "--no-audit", "--prefix", tools, "npm@12"], { env });
  mkdirSync(cwd);
  writeFileSync(join(cwd, "package.json"), "{}");
  const page = read("docs/getting-started/installation.md");
  const words = /npm install[^`]*(?= git\+)/.exec(page)?.[0].split(" ") ?? [];
  await runOrThrow([...words, "--no-audit", `git+${pathToFileURL(ROOT)}`], { cwd, env });
  const command = join(cwd, "node_modules/.bin/holdfast");
  expect(await runOrThrow([command, "--version"])).toMatch(/^\d+\.\d+\.\d+/);
});

test("leaves a directory that is not empty alone", async () => {
  const out = join(scratch, "used");
  mkdirSync(out);
  writeFileSync(join(out, "notes.txt"), "");
  const { ok, output } = await artifacts("--out", out);
  expect([ok, output]).toEqual([false, expect.stringContaining("is not empty")]);
  expect(readdirSync(out)).toEqual(["notes.txt"]);
});

test("rejects an unknown argument", async () => {
  const { ok, output } = await artifacts("--publish");
  expect([ok, output]).toEqual([false, expect.stringContaining("Usage:")]);
});
