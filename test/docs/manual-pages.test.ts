/** What the build of the manual takes from a clone. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { collectPages } from "../../scripts/manual/pages.js";

function pagesOf(contents: string, others: Record<string, string> = {}) {
  const root = mkdtempSync(join(tmpdir(), "holdfast-manual-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const files = { "README.md": "# Overview", "docs/README.md": contents, ...others };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return collectPages(root).pages;
}

test("leaves out the files of a linked folder, and the settings that operators edit", () => {
  const settings = ["compose.yaml", "helm/holdfast/values.yaml", "systemd/a.service"];
  const paths = settings.map(name => `deploy/${name}`);
  const links = [...paths, "examples/shop", "examples/worker.js"].map(to => `[${to}](../${to})`);
  const secrets = [...paths, "examples/shop/tls.key"].map(path => [path, "a secret"]);
  const pages = pagesOf(links.join("\n"), {
    ...Object.fromEntries(secrets),
    "examples/worker.js": "work();",
  });
  expect(pages.map(({ path }) => path)).toEqual([
    "docs/README.md",
    "README.md",
    "examples/worker.js",
  ]);
  expect(pages[0]?.html).toContain("\nexamples/shop\n");
});

test.each([
  "<kbd>a</kbd> <img src=x>",
  "<code> <img src=x onerror=a() ",
  "[a](javascript:a())",
  '<a id="a" onclick="a()"></a>',
])("shows %s as text", markdown => {
  expect(pagesOf(markdown)[0]?.html.replace(/<\/?p>/g, "")).not.toContain("<");
});

test("keeps the anchor of a moved section, and leaves it out of the searched text", () => {
  const [page] = pagesOf('# Title\n\n<a id="first"></a>\n\nSee <a id="second"></a>there.');
  expect(page?.html).toContain('<a id="first"></a>');
  expect(page?.html).toContain('See <a id="second"></a>there.');
  expect(page?.passages.map(({ text }) => text.trim())).toEqual(["See there."]);
});
