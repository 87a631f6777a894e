/** The forms in which `connect` is called, and small values that callers pass on as they have them. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { connectOver } from "../../clients/typescript/core/client.js";
import type { ConnectOptions } from "../../clients/typescript/core/index.js";
import { withCredentials } from "../../clients/typescript/node/credentials.js";
import { connect } from "../../clients/typescript/node/index.js";
import { Cluster } from "./cluster.js";

let cluster = new Cluster();
afterEach(async () => {
  vi.unstubAllEnvs();
  await cluster.close();
});

describe("connect", () => {
  test("takes its options alone, with or without endpoints", async () => {
    cluster = new Cluster();
    const client = connectOver(cluster.platform, { endpoints: "node0:2379", owner: "web1" });
    await cluster.outcome(client.lock("x").acquire());
    expect(cluster.node.last("lease.grant").params.owner).toBe("web1");
    void client.close();
    await cluster.settle();
    const invalid = expect.objectContaining({ code: "INVALID_PARAMETER" });
    expect(() => connect("a", { endpoints: "b" })).toThrow(invalid);
    expect(() => connect({ owner: "a" } as never, { owner: "b" })).toThrow(invalid);
    expect(() => connect({ owners: "a" } as never)).toThrow(/owners/);
    vi.stubEnv("HOLDFAST_ENDPOINTS", "no endpoint");
    expect(() => connect({ owner: "web1" })).toThrow(/no endpoint/);
  });

  test("warns of credentials that are sent in plain text although TLS is configured", () => {
    cluster = new Cluster();
    const warn = vi.fn();
    const platform = { ...cluster.platform, hasTlsOptions: true, warn };
    connectOver(platform, "a,http://b");
    connectOver(platform, "a,http://b", { token: "t1" });
    expect(warn.mock.calls).toEqual([[expect.stringContaining("unencrypted to http://b:2379;")]]);
  });

  test("takes a token from the variables where the given one is undefined", () => {
    const variables = { HOLDFAST_AUTH_TOKEN: "t" };
    const options = { token: undefined, user: undefined, owner: "a" } as never;
    expect(withCredentials(options, variables)).toEqual({ token: "t", owner: "a" });
    const named = { HOLDFAST_USER: "ana", HOLDFAST_PASSWORD: "old" };
    expect(withCredentials({ password: "new" }, named)).toEqual({ user: "ana", password: "new" });
  });
});

test("line ends of secrets that come from a file are left out", async () => {
  vi.stubEnv("HOLDFAST_USER", "ana\n");
  vi.stubEnv("HOLDFAST_PASSWORD", "s3 cret\r\n");
  const basic = `Basic ${btoa("ana:s3 cret")}`;
  const shown: ConnectOptions[] = [
    withCredentials({}, process.env),
    { user: "ana", password: "s3 cret\n" },
    { user: "ana", password: async () => "s3 cret\n" },
  ];
  // The client is closed before it is ready.
  const ignore = () => {};
  for (const options of shown) {
    cluster = new Cluster();
    cluster.connect(options).ready().catch(ignore);
    await cluster.settle();
    expect(cluster.node.hellos.at(-1)?.token).toBe(basic);
    await cluster.close();
  }
  cluster = new Cluster();
  cluster.connect({ token: "t1\n" }).ready().catch(ignore);
  await cluster.settle();
  expect(cluster.node.hellos.at(-1)?.token).toBe("t1");
});

test("a transaction is guarded by what acquire() and claim() gave", async () => {
  cluster = new Cluster();
  cluster.scripts["kv.txn"] = request => request.ok({ succeeded: true, revision: 2, results: [] });
  const item = { id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 };
  cluster.scripts["queue.claim"] = request => request.ok({ items: [item] });
  cluster.scripts["queue.ack"] = request => request.ok({});
  const client = cluster.connect();
  const held = await cluster.outcome(client.lock("x").acquire());
  const [claimed] = await cluster.outcome(client.queue("jobs").claim());
  if (claimed === undefined) throw new Error("nothing was claimed");
  await cluster.outcome(client.kv.txn({ heldBy: held, success: [] }));
  await cluster.outcome(client.kv.txn({ heldBy: claimed, success: [] }));
  expect(cluster.node.of("kv.txn").map(({ params }) => params.heldBy)).toEqual([
    { key: held.key },
    { queue: "jobs", token: 7 },
  ]);
  await cluster.outcome(claimed.ack({ put: [] }));
  expect(cluster.node.last("queue.ack").params).toEqual({ name: "jobs", token: 7 });
});
