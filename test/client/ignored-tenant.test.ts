/** The calls that ignore the option `tenant` keep their effect, and say so once. */
import type { Queue } from "holdfast-client";
import { expect, test, vi } from "vitest";
import { begin } from "../testing/begin.js";

async function count(queue: Queue, options: object): Promise<number> {
  let found = 0;
  for await (const _ of queue.items(options)) found++;
  return found;
}

test.for<[string, number, (queue: Queue, id: number) => Promise<number>]>([
  ["requeue with ids and a tenant", 1, (queue, id) => queue.requeue([id], { tenant: "other" })],
  ["items with an undefined tenant", 1, queue => count(queue, { tenant: undefined })],
  ["requeue with ids", 0, (queue, id) => queue.requeue([id])],
  ["items with a tenant", 0, queue => count(queue, { tenant: "acme", state: "dead" })],
  [
    "requeue with an undefined tenant",
    0,
    (queue, id) => queue.requeue([id], { tenant: undefined } as object),
  ],
  ["items without a tenant", 0, queue => count(queue, {})],
])("%s causes %i warnings", async ([, warnings, call]) => {
  const warn = vi.fn();
  const queue = (await begin()).connect({ logger: { warn } }).queue("q");
  await queue.configureTenants({ label: "tenant" });
  const { id } = await queue.push("", { labels: { tenant: "acme" } });
  for (let round = 0; round < 2; round++) {
    for (const item of await queue.claim({ waitMs: 0 })) await item.nack({ outcome: "dead" });
    expect(await call(queue, id)).toBe(1);
  }
  expect(warn.mock.calls).toEqual(Array(warnings).fill([expect.stringMatching(/ignores.*tenant/)]));
});
