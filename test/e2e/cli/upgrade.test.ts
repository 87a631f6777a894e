/** `holdfast upgrade` on a node whose data comes from an earlier release. */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "../harness/cluster.js";
import { PROGRAMS } from "../harness/programs.js";
import { Holdfast } from "./holdfast.js";
import { Terminal, typed } from "./terminal.js";

const EARLIER = fileURLToPath(new URL("../../compat/releases/0.8.0.tar.gz", import.meta.url));

test("the step is pending through a takeover, until it is confirmed in a terminal", async () => {
  const cluster = await Cluster.plan(1);
  onTestFinished(() => cluster.close());
  const node = cluster.nodes[0]!;
  const holdfast = (...args: string[]) => new Holdfast(args, { endpoints: node.url }).ended;
  async function takeOver(): Promise<void> {
    await node.kill();
    node.start(PROGRAMS.server, ["--force-new-cluster"]);
    await cluster.ready();
  }
  async function answer(text: string) {
    const terminal = new Terminal(typed("upgrade", "finalize"), node.url);
    await terminal.shows(/(waits for its dead item.*\[y\/N\])/s);
    terminal.type(text);
    return terminal.ended();
  }
  execFileSync("tar", ["-xzf", EARLIER, "-C", cluster.directory]);
  await takeOver();

  expect((await holdfast("status")).out).toContain("the upgrade is not finalized yet");
  expect(await holdfast("upgrade", "finalize")).toMatchObject({
    err: expect.stringMatching(/add --yes/),
  });
  expect(await answer("\n")).toBe(1);
  const { out } = await holdfast("upgrade", "status");
  expect(out).toMatch(/log format 12, and can\s+return to\s+release 0\.12\.0 or later/);
  expect(out).toContain("holdfast upgrade finalize");

  expect(await answer("y\n")).toBe(0);
  expect((await holdfast("status")).out).not.toContain("upgrade");
  const again = await holdfast("upgrade", "finalize", "--json");
  expect([again.code, JSON.parse(again.out)]).toMatchObject([0, { wasPending: false }]);
});
