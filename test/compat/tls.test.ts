/**
 * A cluster of the last release gets TLS between its members in the same restarts as the upgrade.
 */
import { afterAll, expect, test } from "vitest";
import { connect } from "../../clients/typescript/node/index.js";
import { PEER_RELEASES } from "../../scripts/test/peer-releases.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { until } from "../e2e/harness/until.js";
import { Authority } from "../tls/authority.js";
import { programsOf } from "./released.js";

const authority = new Authority();
/** For each node's next start. */
const env: NodeJS.ProcessEnv = {};
let cluster: Cluster | null = null;
afterAll(async () => {
  await cluster?.close();
  authority.remove();
});

test("members of the last release are members while TLS is preferred", async () => {
  const { server: released } = await programsOf(PEER_RELEASES[0]!);
  cluster = await Cluster.plan(3, [], { env: () => env });
  const { nodes } = cluster;
  for (const node of nodes) node.start(released);
  for (const node of nodes)
    await until(`${node.name} serves`, () => node.ready().catch(() => false), 60_000);
  const client = connect(nodes.map(({ url }) => url));
  await client.kv.put("n", "plain");
  const { certFile, keyFile } = authority.issue("member");
  env["HOLDFAST_PEER_CERT_FILE"] = certFile;
  env["HOLDFAST_PEER_KEY_FILE"] = keyFile;
  env["HOLDFAST_PEER_TRUSTED_CA_FILE"] = authority.caFile;
  env["HOLDFAST_PEER_TLS"] = "prefer";
  for (const node of nodes) {
    await node.stop();
    node.start();
    await until(`${node.name} is back`, () => node.ready().catch(() => false), 60_000);
    await client.kv.put("n", node.name);
  }
  expect((await client.kv.get("n"))?.value).toBe("n3");
  await client.close();
});
