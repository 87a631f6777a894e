/** The ports of the nodes of `holdfast dev`, and the file in which they are stored. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { BadLayout, layoutFor } from "../../src/cli/dev/layout.js";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "holdfast-layout-"));
});
afterEach(() => {
  rmSync(directory, { recursive: true, force: true });
});

const file = () => join(directory, "ports.json");

/** The error for data whose `ports.json` has this content. */
async function refusal(text: string): Promise<string> {
  writeFileSync(file(), text);
  const error = await layoutFor(directory, 0).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(BadLayout);
  expect(readFileSync(file(), "utf8")).toBe(text);
  return (error as BadLayout).message;
}

describe("the ports of existing data", () => {
  test("are used again, and are written atomically", async () => {
    const planned = await layoutFor(directory, 0);
    expect(readdirSync(directory)).toEqual(["ports.json"]);
    expect(await layoutFor(directory, 0)).toEqual(planned);
    expect(await layoutFor(directory, null)).toEqual(planned);
  });

  // Otherwise the members' ports would differ from those in their configuration.
  test("are not replaced if their file is incomplete", async () => {
    await layoutFor(directory, 0);
    const half = readFileSync(file(), "utf8").slice(0, 40);
    expect(await refusal(half)).toMatch(/ports\.json, .* is not JSON: .*choose another --data-dir/);
    expect(await refusal("")).toContain("is not JSON");
  });

  test("are refused with a reason if their file is not a list of three nodes", async () => {
    const [first, ...others] = await layoutFor(directory, 0);
    const refused = (...all: unknown[]) => refusal(JSON.stringify(all));
    for (const text of ["null", "{}", "3", "[]", JSON.stringify([first])])
      expect(await refusal(text)).toContain("is not a list of 3 nodes");
    expect(await refused(null, ...others)).toContain("does not list node n1");
    expect(await refused(...others, first)).toContain("does not list node n1");
    for (const clientPort of [undefined, "2379", 0, 65_536, 1.5])
      expect(await refused({ ...first, clientPort }, ...others)).toContain(
        "has no valid clientPort for n1",
      );
    expect(await refused(first, { name: "n2", clientPort: 1 }, others[1])).toContain(
      "has no valid peerPort for n2",
    );
  });

  test("are not replaced if their file cannot be read", async () => {
    mkdirSync(file());
    await expect(layoutFor(directory, 0)).rejects.toThrow(/ports\.json cannot be read: EISDIR/);
  });
});
