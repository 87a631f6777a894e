/** The outcomes of `namespace clear` that depend on a race or an outage. */
import { type Client, HoldfastError } from "holdfast-client";
import { expect, test } from "vitest";
import { deleteAll } from "../../src/cli/namespace/command.js";

async function clear(client: object): Promise<string[]> {
  const lines: string[] = [];
  const add = (line: unknown): void => void lines.push(String(line));
  const output = { json: false, print: add, printJson: add, say: add };
  await deleteAll({ client: client as Client, isCurrent: true, ...output }, "ci", false);
  return lines;
}

test("objects that were created during the deletion are reported", async () => {
  const lines = await clear({
    clearNamespace: async () => ({ keys: 2, jobs: 0 }),
    call: async () => ({ counts: { keys: 0, jobs: 1 } }),
  });
  expect(lines).toEqual([
    "deleted 2 keys in the namespace ci",
    expect.stringContaining("meanwhile created 1 job;"),
  ]);
});

test("an outage after the deletion does not fail the command", async () => {
  const lines = await clear({
    clearNamespace: async () => ({ keys: 0 }),
    call: () => Promise.reject(new HoldfastError({ code: "UNAVAILABLE", message: "down" })),
  });
  expect(lines).toEqual(["deleted nothing in the namespace ci"]);
});
