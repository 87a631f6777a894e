/** A node with a low limit of open files, and clients that connect and send nothing. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster } from "./harness/cluster.js";

const OPEN_FILES = 256;
const VALUE = "x".repeat(700 * 1024);

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start(1, [], { openFiles: OPEN_FILES });
});
afterAll(() => cluster.close());

/** Keeps dialling, and keeps all connections that the node does not close. */
class Flood {
  dials = 0;
  readonly #open = new Set<Socket>();
  readonly #over: Promise<void>;
  #stopping = false;

  constructor(port: number) {
    this.#over = this.#run(port);
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await this.#over;
    for (const socket of this.#open) socket.destroy();
  }

  async #run(port: number): Promise<void> {
    while (!this.#stopping) {
      const socket = connect(port, "127.0.0.1").on("error", () => {});
      this.#open.add(socket);
      socket.once("close", () => this.#open.delete(socket));
      await Promise.race([once(socket, "connect"), once(socket, "close")]).catch(() => {});
      this.dials += 1;
    }
  }
}

test("connections that use all descriptors neither end the node nor stop its log", async () => {
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error("a cluster of one has a node");
  expect(node.log()).toMatch(
    /this process can open only 256 files; to allow more, raise LimitNOFILE=/,
  );
  // This connection was opened first, and is kept.
  expect((await node.post("/v1/kv/put", { key: "first", value: "1" })).status).toBe(200);
  const flood = new Flood(Number(new URL(node.url).port));
  await cluster.until(
    "the flood to be more than the node may take",
    () => flood.dials > 4 * OPEN_FILES,
  );
  // Several segments of 8 MiB: each needs a new file, and a sync of the directory.
  for (let n = 0; n < 40; n += 1) {
    const { status } = await node.post("/v1/kv/put", { key: `large/${n % 4}`, value: VALUE });
    expect(status).toBe(200);
  }
  await flood.stop();
  expect(node.running).toBe(true);
  await cluster.until("it to take connections again", () => node.ready());
  expect(await node.stop()).toBe(0);
});
