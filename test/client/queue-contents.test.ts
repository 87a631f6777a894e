/** Requeueing and deleting many items, with a whole cluster in memory. */
import { expect, test } from "vitest";
import { HoldfastError } from "../../clients/typescript/core/errors.js";
import { QueueContents } from "../../clients/typescript/core/queue/queue-contents.js";
import { begin } from "../testing/begin.js";

test("a purge of a group deletes all of its pages and nothing else", async () => {
  const queue = (await begin()).connect().queue("q");
  await queue.pushAll(Array(1_000).fill({ value: 0, group: "Zoë" }));
  await queue.pushAll([
    { value: 1 },
    { value: 2, group: "Zoë2" },
    { value: 3, group: "Zoë", delayMs: 9_000 },
  ]);
  for (const group of [undefined, null, "", 7] as never[])
    await expect(queue.purge("all", { group })).rejects.toThrow("group must be");
  await expect(queue.purge([2], { group: "Zoë" })).rejects.toThrow("group must be");
  await expect(queue.requeue("dead", { groups: "Zoë" } as never)).rejects.toThrow("unknown option");
  await expect(queue.requeue({ group: "Zoë" } as never)).rejects.toThrow("ids");
  expect(await queue.purge("dead", { group: "Zoë" })).toBe(0);
  expect(await queue.purge("all", { group: "Zoë" })).toBe(1_001);
  expect(await queue.groups()).toMatchObject({ groups: [{ group: "Zoë2" }], total: 1 });
  expect(await queue.inspect()).toMatchObject({ ready: 2, blocked: 0, delayed: 0 });
});

test("a user who may not list items can requeue only all dead items at once", async () => {
  const request = async (op: string) => {
    if (op === "queue.items")
      throw new HoldfastError({ code: "PERMISSION_DENIED", message: "denied" });
    return { requeued: 3, more: false };
  };
  const contents = new QueueContents({ request } as never, "q");
  expect(await contents.requeue()).toBe(3);
  await expect(contents.requeue("dead", { group: "g" })).rejects.toThrow("denied");
  for (const which of ["dead", undefined] as const)
    await expect(contents.requeue(which, { tenant: "t" })).rejects.toThrow("denied");
});

test("listing and requeueing reject an object with further properties", async () => {
  const queue = (await begin()).connect().queue("q");
  const { id } = await queue.push(1, { delayMs: 9_000 });
  const context = { signal: new AbortController().signal, requestId: "7" };
  const unknown = "unknown option requestId";
  await expect(queue.items(context)[Symbol.asyncIterator]().next()).rejects.toThrow(unknown);
  await expect(queue.requeue(undefined, context)).rejects.toThrow(unknown);
  await expect(queue.requeue([id], context)).rejects.toThrow(unknown);
});
