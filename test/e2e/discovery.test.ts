/** Clients that know one endpoint keep their locks while every member is replaced. */
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { Operator, places } from "./harness/members.js";
import { Program } from "./harness/program.js";

test("clients survive the replacement of all members, while idle and while holding locks", async () => {
  const future = await places("n4", "n5", "n6");
  const operator = await Operator.at(3, future);
  const { cluster } = operator;
  onTestFinished(() => cluster.close());
  const old = [...cluster.nodes];
  const first = cluster.endpoints[0] ?? "";
  const open = (endpoints: readonly string[], discover: boolean) => {
    const client = connect(endpoints, { discover, ttlMs: 120_000, timeoutMs: 60_000 });
    onTestFinished(() => client.close());
    return client;
  };
  const [holder, idle, stranded] = [open([first], true), open([first], true), open([first], false)];
  const admin = open(operator.endpoints, false);
  const held = await holder.lock("typescript").acquire();
  await Promise.all([idle.ready(), stranded.ready()]);
  const env = { HOLDFAST_ENDPOINTS: first, HOLDFAST_DISCOVER: "true" };
  const python = new Program("test/e2e/harness/discovering.py", [], env);
  onTestFinished(() => python.kill());
  await python.says(/(holding)/);
  const locks = async () => (await admin.call("lock.list", {})).locks.map(({ name }) => name);
  const before = await locks();
  expect(before).toHaveLength(3);

  for (const [at, place] of future.entries()) {
    await operator.joins(place);
    const replacing = ["--replacing", old[at]?.name ?? "", "--wait", "2m"];
    await operator.done("member", "promote", place.name, ...replacing);
    await old[at]?.exit;
  }
  const { members } = await admin.cluster.members();
  expect(members.map(({ name }) => name).sort()).toEqual(["n4", "n5", "n6"]);

  await idle.kv.put("idle/typescript", "served");
  await holder.kv.put("typescript", "served");
  expect(held.signal.aborted).toBe(false);
  expect(await locks()).toEqual(before);
  await expect(stranded.kv.get("idle/typescript", { timeoutMs: 200 })).rejects.toMatchObject({
    code: "UNAVAILABLE",
  });
  python.signal("SIGUSR1");
  expect(await python.exit, python.said).toBe(0);
});
