/** What a message says about work that is undone, and about problems that are no longer current. */
import { expect, test } from "vitest";
import type { Event } from "../../../src/cli/notify/events.js";
import { messageOf } from "../../../src/cli/notify/message.js";
import { MINUTE, Rig } from "./rig.js";

async function begin(nodes = 1) {
  const rig = new Rig(nodes);
  const operator = await rig.operator();
  rig.start();
  await rig.advance(1_000);
  return { rig, operator };
}

test("the end of a problem counts the times that were not repeated, and advises no repeat", async () => {
  const { rig, operator } = await begin();
  const slots: number[] = [];
  void operator.schedule("report", { cron: "* * * * *" }).work(
    async ({ scheduledAt }) => {
      if (slots.push(scheduledAt.getTime()) <= 2) throw new Error("the disk is full");
    },
    { onError() {} },
  );
  await rig.advance(5 * MINUTE, () => rig.received.length === 2);
  const end = rig.events.at(-1);
  expect(end).toMatchObject({ ending: "succeeded", unrepeated: 2 });
  expect(end?.command).toBe("holdfast job show report");
  expect(rig.received[1]?.text).toMatch(/^Resolved.*\n2 scheduled times have not been repeated\.$/);
});

test("a failure that the totals show first has the text of its finding", async () => {
  const { rig, operator } = await begin();
  const client = rig.sender?.host.client ?? operator;
  const call = client.call.bind(client);
  client.call = async (operation, params, more) => {
    const result = await call(operation, params, more);
    return operation === "diagnosis.list" ? { ...result, findings: [], total: 0 } : result;
  };
  await rig.runOnce(operator, "report", "failed");
  await rig.advance(15_000);
  const [{ cause, advice } = expect.fail()] = (await rig.until(operator.call("diagnosis.list", {})))
    .findings;
  expect(rig.events).toMatchObject([{ cause, advice }]);
});

test("a message that is delivered late states its age and gives no advice", async () => {
  const { rig, operator } = await begin();
  rig.reply = () => ({ failure: { reason: "status 429", retryAfterMs: 6 * MINUTE } });
  await rig.runOnce(operator, "report", "failed");
  await rig.advance(15_000);
  rig.reply = () => ({});
  await rig.advance(7 * MINUTE, () => rig.received.length > 0);
  expect(rig.received[0]?.text).toMatch(/^Delayed: .* 6 min ago.*\n\nProblem with job .*report\.$/);
});

test("a member is reported only after it has been away for a minute", async () => {
  const { rig } = await begin(3);
  rig.nodes.find(({ serves }) => serves)?.kill();
  await rig.advance(50_000);
  expect(rig.events).toEqual([]);
  await rig.advance(MINUTE, () => rig.received.length > 0);
  expect(rig.events).toMatchObject([{ code: "member-away" }]);
});

test("dead items are not called resolved, because their warning also ends with age", () => {
  const ends = ["no-worker", "dead-items"].map(
    (code): Event => ({
      id: code,
      problem: code,
      code,
      event: "ended",
      ending: "cleared",
      kind: "queue",
      name: "mail",
      severity: "warning",
      beganAtMs: 0,
    }),
  );
  expect(messageOf(ends).text.split("\n\n")).toEqual([
    expect.stringMatching(/^Resolved: queue `mail` no longer reports `no-worker`,/),
    expect.stringMatching(/^Closed: queue `mail` .*Older dead items may remain/),
  ]);
});

test("a dead item is reported before its earliest expiry, which is not called resolved", async () => {
  const { rig, operator } = await begin();
  await rig.until(operator.call("queue.configure", { name: "mail", keepDeadMs: 10 * MINUTE }));
  const queue = operator.queue("mail");
  await rig.until(queue.push("welcome"));
  for (const item of await rig.until(queue.claim({ limit: 1 })))
    await rig.until(item.nack({ outcome: "dead", error: "no such address" }));

  await rig.advance(MINUTE, () => rig.received.length > 0);
  expect(rig.received[0]?.text).toMatch(/next item expires in (9|10) min.*no such address/s);

  await rig.advance(16 * MINUTE, () => rig.received.length > 1);
  expect(rig.received[1]?.text).toMatch(/^Closed: .* expired .* have not been processed/);
  const { uses } = await rig.until(operator.call("diagnosis.explain", { name: "mail" }));
  expect(uses[0]?.state).toContain("1 dead item expired");
});
