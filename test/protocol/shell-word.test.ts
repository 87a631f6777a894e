import { execFileSync } from "node:child_process";
import { shellWord } from "holdfast-protocol";
import { expect, test } from "vitest";

test("a shell reads each quoted word as one unchanged argument", () => {
  const ascii = Array.from({ length: 127 }, (_, at) => String.fromCharCode(at + 1));
  const words = ["", "größe", "$HOME", "{a,b}", ...ascii.flatMap(one => [one, `a${one}b${one}`])];
  const script = `printf '%s\\0' ${words.map(shellWord).join(" ")}`;
  const output = execFileSync("sh", ["-c", script], { encoding: "utf8" });
  expect(output.split("\0")).toEqual([...words, ""]);
});

test("only words that a shell would change are quoted", () => {
  const plain = ["jobs/42", "--at", "2027-03-27T03:00+01:00", "n1=http://a:1,n2=http://b:1"];
  expect(plain.map(shellWord)).toEqual(plain);
  expect(shellWord("=ls")).toBe("'=ls'");
});
