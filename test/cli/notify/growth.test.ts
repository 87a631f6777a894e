/** The messages about a queue that many tenants share, while one problem is already open. */
import type { Item } from "holdfast-client";
import { expect, test } from "vitest";
import { SINCE } from "../../../src/state/index.js";
import { writeFormat } from "../../replica/older-format.js";
import { MINUTE, Rig } from "./rig.js";

/** The value of an item says what its handler does. */
async function begin(maxAttempts: number) {
  const rig = new Rig(1);
  const queue = (await rig.operator()).queue<string>("q");
  await rig.until(queue.configure({ maxAttempts, blockOnDead: false }));
  await rig.until(queue.expect({ waitMs: 3 * MINUTE }));
  const handle = async (item: Item<string>): Promise<void> => {
    if (item.value === "quota") return item.nack({ outcome: "return", delayMs: 60 * MINUTE });
    if (item.value !== "throttled") throw new Error(item.value);
    await new Promise<void>(resolve => rig.loop.after(2_000, resolve));
    await item.nack({ outcome: "return", delayMs: 5_000 });
  };
  void queue.work(handle, { concurrency: 2, onError() {} });
  const push = (length: number, value: string) =>
    rig.until(queue.pushAll(Array.from({ length }, (_, at) => ({ value, group: value + at }))));
  const nextText = async (): Promise<string | undefined> => {
    const { length } = rig.received;
    await rig.advance(4 * MINUTE, () => rig.received.length > length);
    return rig.received[length]?.text;
  };
  return { rig, queue, push, nextText, notifier: rig.start() };
}

test("a successor reports the items that died while no notifier was running, once", async () => {
  const { rig, push, nextText, notifier } = await begin(1);
  await push(1, "gone");
  expect(await nextText()).toContain("1 item failed");
  notifier.stop.abort();
  await push(70, "bug");
  await rig.advance(5_000);
  rig.start();
  expect(await nextText()).toMatch(
    /^Growing problem with queue `q`, up from 1 to 71 items: 71 items failed .* 71 groups.*: bug/,
  );
  expect(await nextText()).toBeUndefined();
  expect(rig.events).toMatchObject([
    { event: "began", affectedCount: 1 },
    { event: "reminder", affectedCount: 71, grownFrom: 1, problem: rig.events[0]?.problem },
  ]);
});

test("one tenant's many failures do not hide one failure in each of many tenants", async () => {
  const { rig, queue, nextText, notifier } = await begin(1);
  let running = notifier;
  // A running notifier could report the failures while only some of the items have failed.
  const fail = async (tenants: string[]): Promise<void> => {
    running.stop.abort();
    await rig.until(queue.pushAll(tenants.map(tenant => ({ value: "bug", labels: { tenant } }))));
    await rig.advance(5_000);
    running = rig.start();
  };
  await rig.until(queue.configureTenants({ label: "tenant" }));
  await fail(Array(30).fill("large"));
  expect(await nextText()).toContain("30 items failed");
  await fail([..."abcdefghijk"]);
  expect(await nextText()).toMatch(/^Growing problem with queue `q`, up from 1 to 12 tenants: 41 /);
  expect(rig.events[1]).toMatchObject({ tenantCount: 12, tenantsGrownFrom: 1, affectedCount: 41 });
  expect(rig.events[1]).not.toHaveProperty("grownFrom");
});

test("a returned item does not hide that all other items fail", async () => {
  const { push, nextText } = await begin(25);
  await push(1, "quota");
  const first = await nextText();
  expect(first).toContain("1 returned item is waiting for retries, holding up 1 group.");
  expect(first).toContain("declare a longer wait");
  expect(first).not.toMatch(/error|fail/);
  await push(20, "expired");
  expect(await nextText()).toMatch(
    /^Growing .* 1 to 21 items: 20 failed items and 1 returned item are .* 21 groups.*\nCheck the errors/,
  );
});

test("a returned item does not hide that a throttled tenant starves the others", async () => {
  // The newer format prevents the starvation.
  writeFormat(SINCE.alternatingRetries - 1);
  const { push, nextText } = await begin(25);
  await push(1, "quota");
  await nextText();
  await push(12, "throttled");
  await push(20, "starved");
  const text = await nextText();
  expect(text).toMatch(/^Growing .* too slowly.* 33 groups.* returned items.*\n.*a longer delay/);
  expect(text).not.toMatch(/error|fail/);
});

test("a second paused tenant is reported once its items have waited too long", async () => {
  const { rig, queue, nextText } = await begin(1);
  await rig.until(queue.configureTenants({ label: "tenant" }));
  const pause = async (tenant: string): Promise<void> => {
    await rig.until(queue.limitTenant(tenant, { paused: true }));
    await rig.until(queue.push("bug", { labels: { tenant } }));
  };
  await pause("debtor");
  expect(await nextText()).toContain('"debtor" was paused');
  await pause("acme");
  expect(await nextText()).toMatch(/up from 1 to 2 stalled tenants: .*"acme" was paused 3 min ago/);
});

test("a tenant that takes the place of a resumed tenant is reported", async () => {
  const { rig, queue, nextText } = await begin(1);
  await rig.until(queue.configureTenants({ label: "tenant" }));
  for (const [tenant, heading] of [
    ["acme", "Problem"],
    ["Müller", "now for another tenant"],
  ] as const) {
    await rig.until(queue.limitTenant(tenant, { paused: true }));
    await rig.until(queue.push("bug", { labels: { tenant } }));
    expect(await nextText()).toMatch(new RegExp(`${heading}.*"${tenant}" was paused`));
    await rig.until(queue.purge("all"));
    await rig.until(queue.limitTenant(tenant, { paused: false }));
  }
});
