/** The pages mention only commands and flags that exist, and the reference lists every command. */
import { describe, expect, test } from "vitest";
import { etcdOnlyIn } from "../../src/server/etcd-flags.js";
import { filesLike, read } from "../tidy/repository.js";
import { allOf, childOf, HOLDFAST, type Known } from "./command-tree.js";
import { codeLinesOf, quoted, rows, spansOf } from "./markdown.js";

const pages = filesLike(/\.md$/);
const reference = read("docs/reference/cli.md");

const FLAGS: ReadonlySet<string> = new Set(allOf(HOLDFAST).flatMap(one => [...one.options.keys()]));
const isEtcdFlag = (flag: string): boolean => etcdOnlyIn([flag]).length > 0;

/** Flags of other programs that the manual mentions without naming the program beside them. */
const FOREIGN_FLAGS: ReadonlySet<string> = new Set([
  ...["--allow-env", "--allow-net", "--permission", "--max-old-space-size"], // Deno and Node.js
  ...["--cluster", "--learner", "--skip-hash-check"], // etcdctl and etcdutl
  ...["--force-reinstall", "--init", "--no-block"], // pip, Docker and systemctl
  ...["--additional-properties", "--datastore-endpoint"], // OpenAPI Generator and k3s
  ...["--enable-threads", "--lazy-apps"], // uWSGI
  "--reuse-values", // Helm
]);

/** Removed commands and flags, which only the changelog may mention for their upgrade steps. */
const REMOVED: ReadonlySet<string> = new Set(["runs", "--every", "--why"]);
const isUpgradeStep = (path: string, word: string): boolean =>
  path === "docs/CHANGELOG.md" && REMOVED.has(word);

/** Matches `holdfast` where a shell, systemd or `npx` would run it, up to the end of the line. */
const INVOCATION =
  /(?<=(?:^|[$|;&(=]|--|\b(?:npx|uvx|exec|sudo|then|do|if|nohup)|\*|\b[A-Z_]+=\S+)\s*(?:[\w./-]*\/bin\/|\.\/)?)(?<!--[a-z-]+=)holdfast (?=(.*))/g;

/** Returns the arguments up to the first shell operator, comment or `--`. */
function wordsOf(line: string): string[] {
  const words = line.match(/(?:"[^"]*"|'[^']*'|\$\([^)]*\)|[^\s;)])+|[;)]/g) ?? [];
  const end = words.findIndex(word => /^(--$|[|;&)#]|\d?>|<$)/.test(word));
  return end < 0 ? words : words.slice(0, end);
}

/** Returns the commands and flags among `words` that do not exist. */
function unknownIn(words: readonly string[]): string[] {
  const flags: string[] = [];
  let command: Known = HOLDFAST;
  for (let at = 0; at < words.length; at += 1) {
    const word = (words[at] ?? "").replace(/^\[|\]$/g, "");
    if (/^--?[a-z]/i.test(word)) {
      flags.push(word.replace(/=.*/, ""));
      // Common options may precede the command, so their values must not be taken for commands.
      if (childOf(HOLDFAST, "status")?.options.get(word) === true) at += 1;
    } else if (command.commands.length > 0) {
      // A placeholder such as COMMAND leaves open which flags are valid.
      if (!/^[a-z][a-z-]*$/.test(word) || word === "help") return [];
      const child = childOf(command, word);
      if (child === undefined) return [word];
      command = child;
    }
  }
  const accepts = (flag: string): boolean =>
    allOf(command).some(one => one.options.has(flag)) ||
    (command.name === "serve" && isEtcdFlag(flag));
  return flags.filter(flag => !accepts(flag));
}

const invocationsIn = (code: string): string[][] =>
  [...code.matchAll(INVOCATION)].map(([, rest = ""]) => wordsOf(rest));

/** A code span may omit `holdfast`, as in `job stop --requested`. */
const shortFormIn = (span: string): string[][] =>
  childOf(HOLDFAST, /^[a-z-]+(?= )/.exec(span)?.[0] ?? "") === undefined ? [] : [wordsOf(span)];

describe("the commands in the pages", () => {
  test("exist and accept the flags that are shown with them", () => {
    const shown = pages.flatMap(({ path, text }) => {
      const spans = spansOf(text);
      const lines = [...spans, ...codeLinesOf(text)].flatMap(invocationsIn);
      const short = path.startsWith("docs/") ? spans.flatMap(shortFormIn) : [];
      return [...lines, ...short].map(words => ({ path, words }));
    });
    expect(shown.length).toBeGreaterThan(400);
    const wrong = shown.flatMap(({ path, words }) =>
      unknownIn(words)
        .filter(word => !isUpgradeStep(path, word))
        .map(word => `${path}: ${word} in "holdfast ${words.join(" ")}"`),
    );
    expect(wrong).toEqual([]);
  });

  test.each([
    ["holdfast relock a", "relock"],
    ["$ npx holdfast --endpoints n1:2379 job lst", "lst"],
    ["ExecStart=/usr/local/bin/holdfast serve --datadir=/data", "--datadir"],
    ["holdfast once a --cron @daily -- holdfast lock a --nowait -- ls -l", "--nowait"],
    ["x=$(holdfast backup restore 'a -b' --overwrite) | jq -r .a", "--overwrite"],
  ])("would fail the test with the line %s", (line, word) => {
    expect(invocationsIn(line).flatMap(unknownIn)).toEqual([word]);
  });

  test("include every flag that the manual mentions on its own", () => {
    const manual = filesLike(/^(README|docs\/(?!internals|PERF).*|clients\/\w+\/README)\.md$/);
    const flags = manual.flatMap(({ path, text }) =>
      spansOf(text)
        .filter(span => span.startsWith("--"))
        .flatMap(span => span.match(/(?<!\S)--[a-z][a-z\d-]*[a-z\d](?![\w*-])/g) ?? [])
        .filter(flag => !isUpgradeStep(path, flag))
        .map(flag => ({ path, flag })),
    );
    expect(flags.length).toBeGreaterThan(300);
    const unknown = flags.filter(
      ({ flag }) => !FLAGS.has(flag) && !isEtcdFlag(flag) && !FOREIGN_FLAGS.has(flag),
    );
    expect(unknown.map(({ path, flag }) => `${path}: ${flag}`)).toEqual([]);
  });
});

describe("the commands in messages, help texts and the web UI", () => {
  const shown = filesLike(/^(src\/.*\.(tsx?|html)|deploy\/helm\/.*)$/).flatMap(({ path, text }) => {
    const code = text.replace(/^\s*(\/?\*|\/\/).*/gm, "").replace(/["`] \+\s+["`]/g, "");
    return [...code.matchAll(/\bholdfast (?=((?:\$\{[^}]*\}|[^\n"`,;.()<\\])+))/g)]
      .map(([, line = ""]) => ({ path, line, words: wordsOf(line.replace(/\$\{.*?\}/g, "X")) }))
      .filter(({ words: [first = ""] }) => childOf(HOLDFAST, first) !== undefined);
  });

  test("exist and accept the flags that are shown with them", () => {
    expect(shown.length).toBeGreaterThan(120);
    expect(shown.filter(({ words }) => unknownIn(words).length > 0)).toEqual([]);
  });

  test("quote the names that they act on", () => {
    const unquoted = /^(?!backup )(?:[a-z-]+ ){1,2}\$\{(?!nameArgument\()/;
    expect(shown.filter(({ line }) => unquoted.test(line))).toEqual([]);
  });
});

describe("the reference of the command line", () => {
  const namesOf = (commands: readonly Known[]): string[] => commands.map(({ name }) => name).sort();

  test("lists every command", () => {
    const listed = rows(reference, "| Command | Purpose").flatMap(([names]) => quoted(names));
    expect(listed.sort()).toEqual(namesOf(HOLDFAST.commands));
  });

  test("lists every subcommand", () => {
    const listed = rows(reference, "| Command | Subcommands").map(([name, subcommands]) => [
      quoted(name)[0],
      quoted(subcommands).sort(),
    ]);
    const families = HOLDFAST.commands.filter(({ commands }) => commands.length > 0);
    expect(Object.fromEntries(listed)).toEqual(
      Object.fromEntries(families.map(({ name, commands }) => [name, namesOf(commands)])),
    );
  });

  test.each([
    ["| Common option |", "status"],
    ["| Option | Meaning", "backup from-etcd"],
  ])("lists in the table %s every option of %s", (head, path) => {
    const command = path
      .split(" ")
      .reduce((parent, word) => childOf(parent, word) ?? parent, HOLDFAST);
    const listed = rows(reference, head).flatMap(([flags]) => quoted(flags));
    expect([...listed, "--help", "-h"].sort()).toEqual([...command.options.keys()].sort());
  });
});
