/** The clients of a test node share its queue for expensive writes, as on a real node. */
import { expect, test } from "vitest";
import { begin } from "./begin.js";

const LARGE = "x".repeat(20_000);
const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

test("a holder finishes while another client waits behind its own large pushes", async () => {
  const t = await begin({ nodes: 1 });
  const [holder, web] = [t.connect(), t.connect()];
  const held = await holder.lock("report").acquire();
  await web.lock("other").run(() => {});
  const pushes = times(3, () => web.queue("mails").push(LARGE));
  const waiters = times(8, () => web.lock("report").run(() => "ran"));
  await Promise.all(pushes);
  await t.advance(1_000);
  await holder.kv.put("result", LARGE, { heldBy: held });
  await held.release();
  expect(await Promise.all(waiters)).toEqual(times(8, () => "ran"));
});

test("large writes of different clients share one window", async () => {
  const t = await begin({ nodes: 1 });
  const [small, ...large] = [t.connect(), ...times(5, () => t.connect())];
  for (const client of [small, ...large]) await client.kv.put("connected", "");
  const writes = large.map(client => client.kv.put("large", LARGE));
  const { revision } = await small.kv.put("small", "");
  const overtaken = (await Promise.all(writes)).filter(write => write.revision > revision);
  expect(overtaken).toHaveLength(3);
});
