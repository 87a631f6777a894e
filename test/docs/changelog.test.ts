import { expect, test } from "vitest";
import { read } from "../tidy/repository.js";

const releases = read("docs/CHANGELOG.md")
  .split(/^## /m)
  .slice(1)
  .map(text => ({ version: text.slice(0, text.indexOf("\n")), text }));

test("each release after the first links to its section of the upgrade guide", () => {
  const unlinked = releases.slice(0, -1).filter(({ version, text }) => {
    const anchor = `upgrading-to-${version.replaceAll(".", "")}`;
    return !text.includes(`upgrades.md#${anchor})`);
  });
  expect(releases.length).toBeGreaterThan(4);
  expect(unlinked.map(({ version }) => version)).toEqual([]);
});
