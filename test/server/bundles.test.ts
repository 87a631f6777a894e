/**
 * The bundles contain only ASCII, so that V8 stores their source with one byte per character. The
 * command loads no large Node module that it does not use, and the node has no private fields.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { build, type Rolldown } from "vite";
import { expect, test } from "vitest";
import { ASCII_OUTPUT } from "../../scripts/bundle-ascii.js";
import { withoutPrivateNames } from "../../scripts/bundle-private-names.js";
import { ROOT } from "../tidy/repository.js";

const linesBeyondAscii = (code: string): string[] =>
  code.split("\n").filter(line => /[^\0-\x7f]/.test(line));

test.each(["dist/cjs", "dist/client/cjs", "dist/client/esm"])("%s contains only ASCII", folder => {
  const names = readdirSync(join(ROOT, folder)).filter(name => /\.c?js$/.test(name));
  expect(names).not.toEqual([]);
  const found = names.flatMap(name =>
    linesBeyondAscii(readFileSync(join(ROOT, folder, name), "utf8")).map(
      line => `${name}: ${line.slice(0, 100)}`,
    ),
  );
  expect(found).toEqual([]);
});

const SOURCE = [
  "/** Astral characters 😀😀 precede the other comments … */",
  'const größe = { π: 1, 𠮷: 2, "…": 3 };',
  "/** 0–255",
  " * × 2 */",
  "globalThis.result = JSON.stringify([",
  "  größe,",
  '  "… \\… \\\\… 😀 \u2028 /* … */",',
  "  `… \\… 😀`,",
  "  [/^\\…$/, /^[😀]$/u, /^[😀]$/, /^(?<ä>…)\\k<ä>$/].map(",
  '    pattern => ["…", "😀", "……"].map(text => pattern.test(text))),',
  "  String.raw`/* … */ \\…`,",
  "]);",
].join("\n");

async function bundled(output: Rolldown.OutputOptions): Promise<string> {
  const built = await build({
    configFile: false,
    logLevel: "silent",
    plugins: [{ name: "source", enforce: "pre", resolveId: id => id, load: () => SOURCE }],
    build: {
      ssr: true,
      write: false,
      minify: false,
      rolldownOptions: { input: "source.js", output: { ...output, format: "cjs" } },
    },
  });
  return (built as Rolldown.RolldownOutput).output[0].code;
}

test("escaping keeps the lines and the meaning of names, strings and patterns", async () => {
  const code = await bundled(ASCII_OUTPUT);
  expect(runInNewContext(`${code}\nresult`)).toBe(runInNewContext(`${SOURCE}\nresult`));
  expect(linesBeyondAscii(code)).toEqual([expect.stringContaining("String.raw")]);
  expect(code).toContain("0\\u2013255");
  expect(code.split("\n")).toHaveLength((await bundled({})).split("\n").length);
});

test("a command loads neither TLS nor compression before it needs them", () => {
  const command = join(ROOT, "dist/cjs/holdfast.cjs");
  const script = `process.on("exit", () => console.log(process.moduleLoadList.join("\\n")));
    process.argv = [process.execPath, ${JSON.stringify(command)}, "get", "--help"];
    require(process.argv[1]);`;
  // A user's options may load these modules, and `--eval` would change how arguments are parsed.
  const env = { ...process.env, NODE_OPTIONS: "" };
  const lines = execFileSync(process.execPath, { input: script, env, encoding: "utf8" }).split(
    "\n",
  );
  expect(lines).toContain("NativeModule http");
  expect(lines.filter(line => /^NativeModule (https|tls|zlib)$/.test(line))).toEqual([]);
});

const CLASSES = `
  // "é😀" precedes the names, whose offsets must not be counted in bytes.
  class Base {
    static #made = 0;
    #value = "base";
    value = "public";
    #name() { return "#value"; }
    base(other) { return [++Base.#made, this.#value, this.#name(), other?.#value]; }
    inner() {
      const outer = this;
      return new (class Inner extends Base {
        #name = "inner";
        both() { return [outer.#value, this.#name]; }
      })().both();
    }
  }
  class Derived extends Base {
    #value = "derived";
    get #name() { return this.#value; }
    derived() { return this.#name; }
  }
  class Last extends Derived { #value = "last"; last() { return this.#value; } }
  const last = new Last();
  JSON.stringify([last.base(last), last.inner(), last.derived(), last.last(), last.value]);`;

test("renamed private members do not collide across classes", async () => {
  const code = await withoutPrivateNames("classes.js", CLASSES);
  expect(code.match(/#\w+/g)).toEqual(["#value"]);
  expect(runInNewContext(code)).toBe(runInNewContext(CLASSES));
});

test.each([
  ["class A { #a; static is(b) { return #a in b; } }", "use instanceof"],
  ["(class extends Object { #a; })", "needs a name"],
])("the build rejects %s", async (code, message) => {
  await expect(withoutPrivateNames("a.js", code)).rejects.toThrow(message);
});

test("the node's classes have no private members in the bundles", () => {
  const names = readdirSync(join(ROOT, "dist/cjs")).filter(name => name.endsWith(".cjs"));
  const code = names.map(name => readFileSync(join(ROOT, "dist/cjs", name), "utf8")).join("");
  expect([code.includes("this.$persistQueue"), code.includes("this.#persistQueue")]).toEqual([
    true,
    false,
  ]);
});
