/**
 * docs/internals/raft.md: its excerpts are quoted from the scripts, and its numbers from the
 * source.
 */
import { describe, expect, test } from "vitest";
import { DEFAULT_LOG_LIMITS } from "../../src/log/options.js";
import { DEFAULT_RAFT_OPTIONS } from "../../src/raft/options.js";
import { read } from "../tidy/repository.js";

const GAP = "…";
const EXCERPT = /^```text (\S+\.txt)\n([\s\S]*?)^```$/gm;

/**
 * The first line of `excerpt` that is not in `script` in this order, apart from gaps; null: all
 * are.
 */
function misquoted(excerpt: string, script: string): string | null {
  const lines = script.split("\n");
  let from = 0;
  for (const part of excerpt.trimEnd().split(`${GAP}\n`)) {
    const wanted = part.trimEnd().split("\n");
    const at = lines.findIndex(
      (_, start) => start >= from && wanted.every((line, n) => lines[start + n] === line),
    );
    if (at < 0) return wanted.find(line => !lines.includes(line)) ?? wanted[0] ?? "";
    from = at + wanted.length;
  }
  return null;
}

describe("the page on Raft", () => {
  const page = read("docs/internals/raft.md");

  test("quotes its scripts line by line", () => {
    const excerpts = [...page.matchAll(EXCERPT)];
    expect(excerpts.length).toBeGreaterThan(12);
    const wrong = excerpts.flatMap(([, name = "", excerpt = ""]) => {
      const line = misquoted(excerpt, read(`test/raft/testdata/${name}`));
      return line === null ? [] : [`${name}: ${line}`];
    });
    expect(wrong).toEqual([]);
    // Every block names its script.
    expect(page.match(/^```\w+/gm)?.length).toBe(excerpts.length);
  });

  test("would fail the test with a wrong quotation", () => {
    const script = "a\nb\nc\nd\n";
    expect(misquoted("a\nb\n", script)).toBeNull();
    expect(misquoted(`a\n${GAP}\nc\nd\n`, script)).toBeNull();
    expect(misquoted("a\nc\n", script)).toBe("a");
    expect(misquoted(`c\n${GAP}\na\n`, script)).toBe("a");
    expect(misquoted("a\nx\n", script)).toBe("x");
  });

  test("has the numbers of the source", () => {
    const known: Readonly<Record<string, number>> = { ...DEFAULT_RAFT_OPTIONS };
    const told = [...page.matchAll(/^\| `(\w+Ticks\w*)` \| (\d+) \|/gm)];
    expect(told.length).toBe(4);
    for (const [, name = "", value] of told) {
      expect({ name, value: Number(value) }).toEqual({ name, value: known[name] });
    }
    expect(page).toContain(`| ticks of ${DEFAULT_LOG_LIMITS.tickMs} ms |`);
  });
});
