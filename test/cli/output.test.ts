import { formatDuration, parseDuration } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { bytesField, printableJson, withBytes } from "../../src/cli/frame/output/json.js";
import { nameArgument } from "../../src/cli/frame/output/name-argument.js";
import { printable, table } from "../../src/cli/frame/output/table.js";
import { columnsOf, hasColours, wrap } from "../../src/cli/frame/output/terminal.js";
import { provenDeadlines } from "../../src/cli/held/watchdog-protocol.js";

describe("durations", () => {
  test.each([
    ["500ms", 500],
    ["30s", 30_000],
    ["1.5s", 1_500],
    ["5m", 300_000],
    ["1h30m", 5_400_000],
    ["1d", 86_400_000],
    ["5 min", 300_000],
    ["1 hour 30 minutes", 5_400_000],
    ["30S", 30_000],
    ["0", 0],
  ])("%s is %i ms", (text, ms) => expect(parseDuration(text)).toBe(ms));

  test.each(["", "s", "-1s", "5x", "ten", "1m x", "12", "1.5", "00", "99999999999w"])(
    "%o is refused",
    text => expect(parseDuration(text)).toBeNull(),
  );

  test("are shown in the most readable unit", () => {
    const shown = [840, 12_400, 300_000, 12_000_000, 187_200_000].map(formatDuration);
    expect(shown).toEqual(["840 ms", "12 s", "5 min", "3 h 20 min", "2 d 4 h"]);
  });
});

describe("tables", () => {
  test("columns align and lines end without spaces", () => {
    const text = table(
      ["KEY", "VALUE"],
      [
        ["a", "1"],
        ["longer", ""],
      ],
    );
    expect(text).toBe("KEY     VALUE\na       1\nlonger");
  });

  test("wide and combining characters do not shift a row", () => {
    const rows = ["日本語", "e\u0301", "📦"].map(key => [key, "1"]);
    expect(table(["KEY", "N"], rows)).toBe("KEY     N\n日本語  1\ne\u0301       1\n📦      1");
  });

  test("a key cannot control the terminal", () => {
    expect(table(["KEY"], [["\u001b[2Jx\n"]])).toBe("KEY\n?[2Jx?");
  });
});

describe("in a terminal", () => {
  const urls = ["http://10.0.0.1:2379", "http://n1.example:2379"].join();
  const head = ["NAME", "CLIENT URLS", "PEER URLS"];
  const row = ["n1", urls, "http://10.0.0.1:2380,http://n1.example:2380"];

  test("a table that is too wide continues its cells on the next line", () => {
    const lines = table(head, [row], { columns: 64, isWhole: true }).split("\n");
    expect(Math.max(...lines.map(line => line.length))).toBeLessThanOrEqual(64);
    const shown = lines.slice(1).map(line => line.slice(6).split(/ {2,}/));
    expect(shown.map(([client]) => client).join("")).toBe(urls);
    expect(shown.map(([, peer]) => peer ?? "").join("")).toBe(row[2]);
    expect(table(head, [row]).split("\n")).toHaveLength(2);
  });

  test("a long last column is cut, and the text of cells is painted, not the space between", () => {
    const text = table(["KEY", "VALUE"], [["a", "x".repeat(50)]], {
      columns: 20,
      paint: cell => `<${cell}>`,
    });
    expect(text).toBe(`KEY  VALUE\n<a>    <${"x".repeat(14)}…>`);
  });

  test("a cell is broken between words", () => {
    const text = table(["NAME", "HOW"], [["a", "broken by operations (deploy)"]], {
      columns: 30,
      isWhole: true,
    });
    expect(text).toBe("NAME  HOW\na     broken by operations\n      (deploy)");
  });

  test("the marks of other scripts have no width", () => {
    const [thai, decomposed] = ["ที่นี่", "が".normalize("NFD")];
    expect(
      table(
        ["K", "N"],
        [
          [thai, "1"],
          [decomposed, "2"],
        ],
      ),
    ).toBe(`K   N\n${thai}  1\n${decomposed}  2`);
  });

  test("wide characters count as two columns when a cell is cut or wrapped", () => {
    const shown = (cell: string, isWhole: boolean) =>
      table(["V"], [[cell]], { columns: 9, isWhole })
        .split("\n")
        .slice(1);
    expect(shown("語".repeat(500_000), false)).toEqual(["語語語語…"]);
    expect(shown("a📦📦📦📦📦", false)).toEqual(["a📦📦📦…"]);
    expect(shown("語".repeat(6), true)).toEqual(["語語語語", "語語"]);
    expect(shown("語語語 語語", true)).toEqual(["語語語", "語語"]);
    expect(shown("abcdefghe\u0301x", true)).toEqual(["abcdefghe\u0301", "x"]);
  });

  test("wide characters count as two columns when a message is wrapped", () => {
    const name = "語".repeat(10);
    expect(wrap(`${name} ${name}`, 40)).toBe(`${name}\n${name}`);
  });

  test("messages are broken between words, and commands to copy are not", () => {
    const long = "holdfast: jobs/42: held by cron@web2 for 12 s; you are 3rd in the queue";
    const lines = wrap(`${long}\n  ${long}`, 40).split("\n");
    expect(lines.slice(0, -1).every(line => line.length <= 40)).toBe(true);
    expect(lines.slice(0, -1).join(" ")).toBe(long);
    expect(lines.at(-1)).toBe(`  ${long}`);
    const indented = wrap(long, 40, "  ").split("\n");
    expect(indented.every(line => line.startsWith("  ") && line.length <= 40)).toBe(true);
    expect(wrap(long, columnsOf({ isTTY: false, columns: 40 }))).toBe(long);
  });

  test("there are colours unless the user wants none", () => {
    const terminal = { isTTY: true, columns: 80 };
    expect(hasColours(terminal, {})).toBe(true);
    expect(hasColours(terminal, { NO_COLOR: "1" })).toBe(false);
    expect(hasColours(terminal, { TERM: "dumb" })).toBe(false);
    expect(hasColours({ ...terminal, isTTY: false }, {})).toBe(false);
  });
});

describe("the watchdog's deadlines", () => {
  test("SIGTERM comes at the end of the proof, SIGKILL when half of the margin is over", () => {
    expect(provenDeadlines(1_000n, 2_000, 3_000)).toEqual({
      softNs: String(1_000n + 2_000_000_000n),
      hardNs: String(1_000n + 3_500_000_000n),
    });
  });

  test("a hold past its proof is ended at once", () => {
    expect(provenDeadlines(7n, -5, 1_000).softNs).toBe("7");
  });
});

describe("JSON", () => {
  const broken = new Uint8Array([0xff, 0x00]);

  test("text is text, and other bytes are base64 in a field with a suffix", () => {
    expect(bytesField("value", new TextEncoder().encode("é"))).toEqual({ value: "é" });
    expect(printableJson({ results: [{ key: broken, n: 1 }] })).toEqual({
      results: [{ keyBase64: "/wA=", n: 1 }],
    });
  });

  test("printed documents can be read back", () => {
    const value = { success: [{ put: { key: "a", value: broken } }], n: [1, null] };
    expect(withBytes(JSON.parse(JSON.stringify(printableJson(value))))).toEqual(value);
  });
});

test("text that turns its direction around does not do so in the terminal", () => {
  expect(printable("web1\u202e1bew\u2066")).toBe("web1?1bew?");
  expect(printable("قفل/42")).toBe("قفل/42");
});

test.each([
  "holdfast job stop report --requested",
  "holdfast job run 'it'\\''s a report of the night' --at 2027-03-27T03:00",
  "holdfast job resume 'nightly report'",
  "holdfast break a --force --token 7 --reason 'it hangs'",
  "holdfast role grant ROLE read,write notify/ --prefix",
])("wrapping never splits the command %s", command => {
  const text = `holdfast: the job's runs will still start; run ${command}. Then check the job's log.`;
  for (let columns = 40; columns <= 100; columns++) {
    expect(wrap(text, columns)).toContain(command);
    expect(wrap(text, columns).replaceAll("\n", " ")).toBe(text);
  }
});

test("a suggested command shows a placeholder for a name that cannot be copied", () => {
  const names = ["a b", "--force", "a\nb"];
  expect(names.map(name => nameArgument(name))).toEqual(["'a b'", "NAME", "NAME"]);
});

test("a table can have more rows than a call can have arguments", () => {
  const rows = Array.from({ length: 300_000 }, (_, n) => [`${n}`]);
  expect(table(["N"], rows).endsWith("\n299999")).toBe(true);
});
