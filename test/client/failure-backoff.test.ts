/** What the pause after immediate failures achieves, with a whole cluster in memory. */
import { expect, test } from "vitest";
import { begin, fateOf } from "../testing/begin.js";

const items = (length: number) => Array.from({ length }, (_, value) => ({ value }));
const onError = (): void => {};
function fail(): never {
  throw new Error("broken");
}

test("one broken worker does not use up the attempts of a backlog", async () => {
  const t = await begin({ nodes: 1 });
  const queue = t.connect().queue("q");
  await queue.configure({ maxAttempts: 5 });
  await queue.pushAll(items(40));
  const running: (() => void)[] = [];
  fateOf(queue.work(() => new Promise<void>(done => running.push(done)), { concurrency: 2 }));
  await t.advance(100);
  fateOf(t.connect().queue("q").work(fail, { concurrency: 8, onError }));
  for (let round = 0; round < 30; round++) {
    await t.advance(2000);
    for (const finish of running.splice(0)) finish();
  }
  expect(await queue.inspect()).toMatchObject({ ready: 0, delayed: 0, dead: 0 });
});

test("a few bad items do not starve the other groups", async () => {
  const t = await begin({ nodes: 1 });
  const queue = t.connect().queue<number>("q");
  await queue.pushAll(items(120).map(({ value }) => ({ value, group: `g${value}` })));
  let done = 0;
  fateOf(queue.work(({ value }) => (value < 20 ? fail() : done++), { onError }));
  await t.advance(100);
  expect(done).toBe(100);
});

test("a worker that ends by itself does not pause", async () => {
  const t = await begin({ nodes: 1 });
  const queue = t.connect().queue("q");
  await queue.pushAll(items(20));
  await t.connect().queue("q").claim();
  const ended = fateOf(queue.work(fail, { untilEmpty: true, onError }).then(() => true));
  await t.advance(100);
  expect(ended.value).toBe(true);
});
