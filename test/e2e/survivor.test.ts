/** One member is left of three: what was committed can be read from it and backed up at once. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

const KEYS = 50;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start();
});
afterAll(async () => {
  endAll();
  await cluster.close();
});

test("a lone survivor has everything, before any leader is known", async () => {
  const [survivor, ...others] = cluster.nodes;
  if (survivor === undefined) throw new Error("there is no node");
  for (let at = 0; at < KEYS; at++) {
    const { status } = await survivor.post("/v1/kv/put", { key: `k/${at}`, value: `${at}` });
    expect(status).toBe(200);
  }
  await Promise.all(others.map(node => node.kill()));
  await survivor.stop();
  survivor.start();

  const read = { prefix: "k/", consistency: "serializable" };
  const { body } = await cluster.until("an answer", async () => {
    const answer = await survivor.post("/v1/kv/range", read).catch(() => null);
    return answer?.status === 200 ? answer : undefined;
  });
  expect(body.records).toHaveLength(KEYS);
  expect((await survivor.status()).leader).toBeUndefined();

  const file = join(cluster.directory, "backup");
  const saved = new Holdfast(["backup", "save", "--local", file], { endpoints: survivor.url });
  expect(await saved.ended).toMatchObject({ code: 0 });
  const verified = await new Holdfast(["backup", "verify", file]).ended;
  expect(verified).toMatchObject({ code: 0, out: expect.stringContaining(`keys: ${KEYS},`) });
  const [, savedAt = "", dataAt = ""] =
    /, (\S+Z)\n.*last log entry: \d+, from (\S+)/s.exec(verified.out) ?? [];
  expect(Date.parse(dataAt)).toBeLessThan(Date.parse(savedAt));
});
