/** A cluster that moves to TLS between its members while clients write. */
import { afterAll, expect, test } from "vitest";
import { connect } from "../../clients/typescript/node/index.js";
import { Authority } from "../tls/authority.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { pauseMs, until } from "./harness/until.js";

const authority = new Authority();
const foreign = new Authority("another CA");
/** For each node's next start. */
const env: NodeJS.ProcessEnv = {};
let cluster: Cluster | null = null;
afterAll(async () => {
  await cluster?.close();
  authority.remove();
  foreign.remove();
});

function useCertificates(of: Authority): void {
  const { certFile, keyFile } = of.issue("member");
  env["HOLDFAST_PEER_CERT_FILE"] = certFile;
  env["HOLDFAST_PEER_KEY_FILE"] = keyFile;
  env["HOLDFAST_PEER_TRUSTED_CA_FILE"] = authority.caFile;
}

async function restart(node: Node): Promise<void> {
  expect(await node.stop()).toBe(0);
  node.start();
  await until(`${node.name} is back`, () => node.ready().catch(() => false), 60_000);
}

test("a cluster moves to TLS without losing its quorum, and refuses a foreign certificate", async () => {
  cluster = await Cluster.start(3, [], { env: () => env });
  const { nodes } = cluster;
  const client = connect(nodes.map(({ url }) => url));
  let isOver = false;
  let written = 0;
  const writing = (async () => {
    // Rejects if there is no quorum for ten seconds.
    for (; !isOver; written += 1) {
      await client.kv.put("n", String(written));
      await pauseMs(10);
    }
  })();
  useCertificates(authority);
  env["HOLDFAST_PEER_TLS"] = "prefer";
  for (const node of nodes) await restart(node);
  delete env["HOLDFAST_PEER_TLS"];
  for (const node of nodes) await restart(node);
  isOver = true;
  await writing;
  expect((await client.kv.get("n"))?.value).toBe(String(written - 1));

  const [first, , last] = nodes as [Node, Node, Node];
  useCertificates(foreign);
  await last.stop();
  last.start();
  await until("the refusal is logged", () =>
    first
      .log()
      .includes("rejected a peer connection from 127.0.0.1: its certificate is not accepted"),
  );
  await client.kv.put("n", "two of three serve");
  await client.close();
});
