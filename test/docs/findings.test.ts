/** Findings link to their rows and sections, so each of those must lead on to the remedy. */
import { findingPage } from "holdfast-protocol";
import { expect, test } from "vitest";
import { FINDING_CODES } from "../../src/replica/diagnosis/findings/finding.js";
import { filesLike } from "../tidy/repository.js";
import { quoted, rows } from "./markdown.js";

const page = filesLike(/^docs\/reference\/findings\.md$/)[0]?.text ?? "";
const LINK = /\[[^\]]+\]\([^)\s]+\)/;

test("every finding's row has a link in its last sentence", () => {
  const unlinked = rows(page, "| Code | Meaning |").filter(
    ([, meaning = ""]) => !LINK.test(meaning.split(". ").at(-1) ?? ""),
  );
  expect(unlinked.map(([code]) => code)).toEqual([]);
});

test("a finding that links to a section is named with a link in the first paragraph", () => {
  const openings = new Map(
    [...page.matchAll(/^#+ (.+)\n\n((?:.+\n)+)/gm)].map(([, title = "", text = ""]) => [
      title.toLowerCase().replaceAll(" ", "-"),
      text,
    ]),
  );
  const inSections = FINDING_CODES.flatMap(code => {
    const opening = openings.get(findingPage({ kind: "job", code }).split("#")[1] ?? "");
    return opening === undefined ? [] : [{ code, opening }];
  });
  expect(inSections.length).toBeGreaterThan(0);
  for (const { code, opening } of inSections) {
    expect(quoted(opening)).toContain(code);
    expect(opening, code).toMatch(LINK);
  }
});
