import { expect, test } from "vitest";
import { read } from "../tidy/repository.js";

const releases = read("docs/CHANGELOG.md")
  .split(/^## /m)
  .slice(1)
  .map(text => ({ version: text.slice(0, text.indexOf("\n")), text }));

test("each release after the first begins with its upgrade steps", () => {
  const lacking = releases
    .slice(0, -1)
    .filter(({ text }) => /^### (.*)/m.exec(text)?.[1] !== "Upgrade steps");
  expect(releases.length).toBeGreaterThan(4);
  expect(lacking.map(({ version }) => version)).toEqual([]);
});
