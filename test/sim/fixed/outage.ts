/**
 * The slow links between the nodes fail for a minute while clients write large values. The
 * retries that pile up must not keep the links busy for long after the outage.
 */
import { waysBetween } from "../network.js";
import { clientOf, type Steps, within } from "./steps.js";

const CLIENTS = 5;
const BYTES_PER_MS = 300;
/** One value occupies a link for 200 ms. */
const VALUE = "x".repeat(200 * BYTES_PER_MS);
const OUTAGE_MS = 60_000;
/** An election and two writes of each client take 2 to 5 s. */
const RECOVERED_MS = 8_000;

export const outage: Steps = {
  nodes: 3,
  settings: { linkBytesEachMs: BYTES_PER_MS, snapshotAfterBytes: 64_000_000 },
  async play(cluster) {
    const { names, network } = cluster;
    const clients = Array.from({ length: CLIENTS }, (_, at) => clientOf(cluster, `writer${at}`));
    const writeAll = () =>
      Promise.all(
        clients.map((one, at) => one.kv.put(`key${at}`, VALUE, { timeoutMs: 2 * OUTAGE_MS })),
      );
    await within(cluster, RECOVERED_MS, "writes succeed before the outage", writeAll());
    const interrupted = writeAll();
    await cluster.run(cluster.random.below(1_000));
    const reconnect = network.cutOff(names.flatMap(name => waysBetween(name, names)));
    await cluster.run(OUTAGE_MS);
    cluster.note("the outage is over");
    reconnect();
    // The second writes wait behind all copies of the interrupted writes.
    await within(
      cluster,
      RECOVERED_MS,
      "writes recover from the outage",
      interrupted.then(writeAll),
    );
  },
};
