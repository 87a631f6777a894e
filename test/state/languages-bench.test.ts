/** The judge of `npm run bench -- languages` reports each kind of violation. */
import { expect, test } from "vitest";
import { judge, KINDS, LANGUAGES, parseEvents } from "../../bench/languages/judge.js";

const done = (work: string): string => `begin ${work}\nend ${work}\n`;
const CORRECT = LANGUAGES.flatMap((language, at) =>
  KINDS.map(kind => done(`${kind} ${10 + at} ${10 + at} ${language}`)),
).join("");

test.each([
  ["", []],
  [
    `begin run 20 20 go\n${done("run 21 21 python")}`,
    ["run 21 in python began during run 20 in go"],
  ],
  [done("item 13 20 python"), ["item 13 in python began a second time"]],
  [done("run 5 20 python"), ["run 5 in python began after run 13 in java"]],
  [done("run 20 13 go"), ["run 20 in go has the token 13, which does not exceed 13"]],
  [done("lock 20 20 go"), ["item 20, which go pushed, was not processed"]],
])("judges a correct log followed by %j", (more, violations) => {
  expect(judge(parseEvents(CORRECT + more))).toEqual(violations);
});

test("reports a language that did no share of some work", () => {
  const log = CORRECT.replace(done("run 11 11 python"), "");
  expect(judge(parseEvents(log))).toEqual(["python finished no run"]);
});
