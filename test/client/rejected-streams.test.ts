/** A stream has no timeout, so the log must show that it is not running. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeRequest } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

const overloaded = (request: FakeRequest): void => request.fail("OVERLOADED");

test("a stream is logged once for each time that it has been rejected for a minute", async () => {
  cluster = new Cluster();
  const log: string[] = [];
  const client = cluster.connect({ logger: { warn: line => log.push(line) } });
  cluster.scripts["watch.start"] = overloaded;
  cluster.scripts["election.observe"] = overloaded;
  client.kv.watch({ prefix: "a/" });
  client.election("e").observe()[Symbol.asyncIterator]();
  await cluster.advance(30_000);
  cluster.node.connection.cut();
  await cluster.advance(29_000);
  expect(log).toEqual([]);
  await cluster.advance(12_000);
  expect(log.toSorted()).toEqual([
    expect.stringMatching(/election.observe of "e" has been rejected for a minute.*OVERLOADED/),
    expect.stringMatching(/watch.start of "a\/" has been rejected for a minute.*OVERLOADED/),
  ]);
  await cluster.advance(120_000);
  expect(log).toHaveLength(2);

  cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
  await cluster.advance(11_000);
  cluster.scripts["watch.start"] = overloaded;
  cluster.node.connection.cut();
  await cluster.advance(59_000);
  expect(log).toHaveLength(2);
  await cluster.advance(13_000);
  expect(log).toHaveLength(3);
});
