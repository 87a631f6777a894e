/** `--force-new-cluster` that stays where it is, as in a systemd unit, counts for one start. */
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, test } from "vitest";
import { configurationFrom } from "../../src/server/configuration.js";
import { startNode } from "../../src/server/node.js";

let directory: string;
/** In place of the added member: it takes connections and closes them. */
const added = createServer(socket => socket.destroy());

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "holdfast-forced-"));
  await new Promise<void>(resolve => added.listen(0, "127.0.0.1", resolve));
});
afterEach(() => {
  added.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Starts the node, calls its API, stops it; returns the members' names and the log. */
async function life(
  forceNewCluster: boolean,
  operation: string,
  parameters: object = {},
  settings: object = {},
) {
  const lines: string[] = [];
  const configuration = configurationFrom({
    name: "n1",
    dataDir: directory,
    listenClientUrls: "http://127.0.0.1:0",
    listenPeerUrls: "http://127.0.0.1:0",
    forceNewCluster,
    ...settings,
  });
  const logger = pino({ level: "warn" }, { write: line => lines.push(line) });
  const node = await startNode(configuration, logger);
  try {
    const [url] = node.clientUrls;
    // On a slow disk it has no leader yet, and refuses changes of members.
    await expect.poll(async () => (await fetch(`${url}/readyz`)).status).toBe(200);
    const response = await fetch(`${url}/v1/cluster/${operation}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(parameters),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    const { members } = JSON.parse(text) as { members: { name: string }[] };
    return { members: members.map(({ name }) => name).sort(), log: lines.join("") };
  } finally {
    await node.stop();
  }
}

test("members that were added after the forced start are kept, until the flag is given anew", async () => {
  await life(false, "members");
  expect((await life(true, "members")).members).toEqual(["n1"]);
  const { port } = added.address() as AddressInfo;
  const member = { name: "n2", peerUrls: [`http://127.0.0.1:${port}`] };
  expect((await life(true, "add", member)).members).toEqual(["n1", "n2"]);

  const restarted = await life(true, "members");
  expect(restarted.members).toEqual(["n1", "n2"]);
  expect(restarted.log).toContain("--force-new-cluster is ignored");

  expect((await life(false, "members")).members).toEqual(["n1", "n2"]);
  expect((await life(true, "members")).members).toEqual(["n1"]);
});

test("a forced start warns that its quiet time replaces the default", async () => {
  const warns = async (force: boolean) =>
    (await life(force, "members", {}, { quietTime: "1s" })).log.includes("replaces the default");
  expect([await warns(false), await warns(true)]).toEqual([false, true]);
});
