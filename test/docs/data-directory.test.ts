/** An operator who copies a command from the manual must reach the directory that the node uses. */
import { expect, test } from "vitest";
import { filesLike, read } from "../tidy/repository.js";

test("the manual and the systemd unit name the image's data directory", () => {
  const [, used] = /HOLDFAST_DATA_DIR=(\S+)/.exec(read("deploy/Dockerfile")) ?? [];
  const named = filesLike(/^docs\/.*\.md$|\.service$/).flatMap(({ path, text }) =>
    [...text.matchAll(/(?:data-dir:?|DATA_DIR)[ =](\/var\/lib\/holdfast[\w/]*)/g)].map(
      ([, directory]) => ({ path, directory }),
    ),
  );
  expect(named.length).toBeGreaterThan(4);
  expect(named.filter(({ directory }) => directory !== used)).toEqual([]);
});
