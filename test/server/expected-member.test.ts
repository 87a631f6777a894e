/** A member without its disk, started with flags that name it alone, makes no cluster of its own. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Network } from "../../src/base/network.js";
import { configurationFrom } from "../../src/server/configuration.js";
import { expectedBy, refuseIfExpected } from "../../src/server/expected-member.js";
import { nodeNetwork } from "../../src/server/network/index.js";
import { type RunningNode, startNode } from "../../src/server/node.js";
import { freePorts } from "../e2e/harness/ports.js";

let directory: string;
let node: RunningNode;
/** Where the running member expects the other one. */
let port: number;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "holdfast-expected-"));
  const [own = 0, other = 0] = await freePorts(2);
  port = other;
  const configuration = configurationFrom({
    name: "n1",
    dataDir: join(directory, "n1"),
    listenClientUrls: "http://127.0.0.1:0",
    listenPeerUrls: `http://127.0.0.1:${own}`,
    initialCluster: `n1=http://127.0.0.1:${own},n2=http://127.0.0.1:${other}`,
  });
  node = await startNode(configuration, pino({ level: "silent" }));
});
afterAll(async () => {
  await node.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** As if the address that others reach were this one. */
const network: Network = {
  ...nodeNetwork,
  listen: (_address, accepted, done) =>
    nodeNetwork.listen({ host: "127.0.0.1", port }, accepted, done),
};
const alone = (flags: object = {}) =>
  configurationFrom({
    name: "n2",
    dataDir: join(directory, "n2"),
    listenPeerUrls: "http://192.0.2.1:2380",
    insecure: true,
    ...flags,
  });

test("a member that others dial does not start alone on an empty directory", async () => {
  await expect(refuseIfExpected(alone(), network, false)).rejects.toThrow(
    /^--initial-cluster: lists only n2, and .*n2 is empty, but n1 of cluster [0-9a-f]{16} expects a member/,
  );
  // The port is free again, for the log.
  await expect(refuseIfExpected(alone(), network, false)).rejects.toThrow("lists only n2");
});

test("nothing is waited for where no other member can be meant", async () => {
  const unused = { ...network, listen: () => expect.unreachable("the port was opened") };
  const initialCluster = "n1=http://192.0.2.2:2380,n2=http://192.0.2.1:2380";
  await refuseIfExpected(alone(), unused, true);
  await refuseIfExpected(alone({ initialCluster }), unused, false);
  await refuseIfExpected(alone({ listenPeerUrls: "http://127.0.0.1:2380" }), unused, false);
});

test("a node that nobody dials is not expected", async () => {
  expect(await expectedBy(nodeNetwork, [{ host: "127.0.0.1", port: 0 }], 20)).toBeNull();
});
