/** `npm run reference`, with the real generators. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { writeIndex } from "../../scripts/reference/index-page.js";
import { replace } from "../../scripts/reference/output.js";
import { ROOT, run } from "../../scripts/test/commands.js";
import { CACHE } from "../../scripts/test/installers.js";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-reference-test-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const reference = (args: string[], env: NodeJS.ProcessEnv = {}) =>
  run([process.execPath, "scripts/reference/main.js", ...args], {
    env: { NODE_EXTRA_CA_CERTS: process.env.REGISTRY_CA_CERTS, ...env },
  });

const read = (...path: string[]) => readFileSync(join(scratch, ...path), "utf8");

describe("a complete reference", () => {
  let result: Awaited<ReturnType<typeof run>>;
  // The first run downloads the generators.
  beforeAll(async () => {
    result = await reference(["--out", join(scratch, "all")]);
  }, 1_800_000);

  test("is built without warnings", () => {
    expect(result.output).not.toMatch(/warning|error/i);
    expect(result.ok).toBe(true);
  });

  test.each([
    ["index.html", ["typescript/index.html", "python/index.html", "java/index.html", "go doc"]],
    ["typescript/functions/node.connect.html", ["Creates a client for the cluster"]],
    ["typescript/functions/browser.connect.html", ["--allowed-origins"]],
    ["typescript/classes/redlock.Redlock.html", ['id="acquire"']],
    ["typescript/functions/opentelemetry.openTelemetry.html", ["records a span"]],
    ["python/threads.html", ["Acquires the lock and returns", 'id="holdfast_client.Item.value"']],
    ["python/asyncio.html", ['id="holdfast_client.aio.Session.lock"']],
    ["python/pytest.html", ["A local three-node cluster"]],
    ["java/index.html", ["holdfast.client", "holdfast.spring", "holdfast.junit"]],
    ["java/member-search-index.js", ['"l":"token()"']],
  ])("describes the public API in %s", (page, texts) => {
    const html = read("all", page);
    expect(texts.filter(text => !html.includes(text))).toEqual([]);
  });

  test.each([
    ["typescript/interfaces/node.ConnectOptions.html", "allowStandby"],
    ["typescript/modules/node.html", "judgeAddress"],
    ["python/asyncio.html", "was_let_go"],
    ["java/type-search-index.js", "holdfast.testing"],
  ])("omits internals from %s", (page, name) => {
    expect(read("all", page)).not.toContain(name);
  });

  test("contains no path of this machine, and loads nothing from another host", () => {
    const paths = [ROOT, CACHE, join(tmpdir(), "holdfast-reference-")];
    const remote = /(\ssrc=|<link[^>]+href=|url\(|@import\s+)["']?(https?:)?\/\//;
    const files = readdirSync(join(scratch, "all"), { recursive: true, encoding: "utf8" });
    const wrong = files
      .filter(file => /\.(html|js|css|json|svg)$/.test(file))
      .filter(file => {
        const text = read("all", file);
        return remote.test(text) || paths.some(path => text.includes(path));
      });
    expect(wrong).toEqual([]);
  });
});

test("missing programs are named, and do not stop the other languages", async () => {
  const empty = join(scratch, "empty");
  const args = ["python", "java", "--out", join(scratch, "missing")];
  const { ok, output } = await reference(args, { PATH: empty, XDG_CACHE_HOME: empty });
  expect(ok).toBe(false);
  expect(output).toMatch(/install python3-venv[\s\S]*install (Maven|default-jdk)/);
  expect(read("missing/index.html")).not.toContain("href=");
});

test("a directory with the user's files is rejected", async () => {
  mkdirSync(join(scratch, "own"));
  writeFileSync(join(scratch, "own/index.html"), "mine");
  const { ok, output } = await reference(["--out", join(scratch, "own")]);
  expect([ok, read("own/index.html")]).toEqual([false, "mine"]);
  expect(output).toContain("did not write");
});

test("a second run deletes its own old pages, but not the user's files", () => {
  const [site, folder] = [join(scratch, "site"), join(scratch, "twice")];
  mkdirSync(join(site, "pages"), { recursive: true });
  writeFileSync(join(site, "pages/old.html"), "");
  replace(folder, site);
  writeFileSync(join(folder, "pages/notes.txt"), "mine");
  rmSync(join(site, "pages"), { recursive: true });
  replace(folder, site);
  expect(existsSync(join(folder, "pages/old.html"))).toBe(false);
  expect(read("twice/pages/notes.txt")).toBe("mine");
});

test("a second run overwrites no file of the user, and follows no link", () => {
  const [site, folder] = [join(scratch, "grown"), join(scratch, "again")];
  mkdirSync(join(site, "assets"), { recursive: true });
  writeFileSync(join(site, "assets/style.css"), "generated");
  replace(folder, site);
  writeFileSync(join(site, "notes.html"), "generated");
  writeFileSync(join(folder, "notes.html"), "mine");
  expect(() => replace(folder, site)).toThrow("notes.html was not written by this command");
  expect(read("again/notes.html")).toBe("mine");

  rmSync(join(site, "notes.html"));
  mkdirSync(join(scratch, "theme"));
  writeFileSync(join(scratch, "theme/style.css"), "mine");
  rmSync(join(folder, "assets"), { recursive: true });
  symlinkSync(join(scratch, "theme"), join(folder, "assets"));
  expect(() => replace(folder, site)).toThrow("assets was not written by this command");
  rmSync(join(site, "assets"), { recursive: true });
  replace(folder, site);
  expect(read("again/assets/style.css")).toBe("mine");

  writeIndex(folder, [], () => false);
  writeIndex(folder, [], () => false);
  writeFileSync(join(folder, "index.html"), "mine");
  expect(() => writeIndex(folder, [], () => false)).toThrow("index.html was not written");
});
