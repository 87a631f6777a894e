import { expect, it } from "vitest";
import { Cluster } from "../../cluster.js";

it("pages through delayed items, and omits those that are no longer delayed", () => {
  const s = new Cluster();
  const [client, name] = [s.client(), "q"];
  const items = [60_000, 0, 1_000, 60_000, 60_000].map((delayMs, i) => ({
    value: `${i}`,
    delayMs,
  }));
  s.result(client.call("queue.push", { name, items }));
  s.loop.advance(5_000);
  const page = (afterId: number) =>
    s.result(client.call("queue.items", { name, state: "delayed", afterId, limit: 2 }));
  const first = page(0);
  expect(first).toMatchObject({ items: [{ value: "0" }, { value: "3" }], more: true });
  expect(page(first.items[1]!.id)).toMatchObject({ items: [{ value: "4" }], more: false });
});

it("deletes only the items that are still delayed when the deletion is applied", () => {
  const s = new Cluster();
  const [client, name, state] = [s.client(), "q", "delayed" as const];
  const items = [1_000, 60_000, 60_000].map((delayMs, i) => ({ value: `${i}`, delayMs }));
  s.result(client.call("queue.push", { name, items }));
  const ids = s.result(client.call("queue.items", { name, state })).items.map(({ id }) => id);
  s.loop.advance(5_000);
  const purge = (some: object) => s.result(client.call("queue.purge", { name, state, ...some }));
  expect(purge({ ids: ids.slice(0, 2) }).purged).toBe(1);
  expect(purge({}).purged).toBe(1);
  expect(s.result(client.call("queue.items", { name })).items).toMatchObject([{ value: "0" }]);
});

it("ends a page of queues early, and continues with the next queue", () => {
  const s = new Cluster();
  const client = s.client();
  const names = Array.from({ length: 4_001 }, (_, n) => `q${10_000 + n}`);
  s.results(...names.map(name => client.call("queue.push", { name, value: "" })));
  const page = (after: string) => s.result(client.call("queue.list", { after, limit: 10_000 }));
  const { queues, more } = page("");
  expect([queues.length, more]).toEqual([4_000, true]);
  expect(page(queues.at(-1)!.name)).toMatchObject({ queues: [{ name: "q14000" }], more: false });
});
