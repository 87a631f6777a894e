/** What the pause of a failing worker achieves, with a whole cluster in memory. */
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
  await queue.configure({ maxAttempts: 6 });
  await queue.pushAll(items(40));
  const running: (() => void)[] = [];
  fateOf(queue.work(() => new Promise<void>(done => running.push(done)), { concurrency: 2 }));
  await t.advance(100);
  let failures = 0;
  const broken = t.connect({ owner: "broken" }).queue("q");
  fateOf(broken.work(fail, { concurrency: 8, onError: () => void failures++ }));
  for (let round = 0; round < 50; round++) {
    await t.advance(2000);
    for (const finish of running.splice(0)) finish();
  }
  expect(await queue.inspect()).toMatchObject({ ready: 0, delayed: 0, dead: 0 });
  expect(failures).toBeLessThan(40 * 4);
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

test("healthy workers do not pause for each other behind a run of bad items", async () => {
  const t = await begin({ nodes: 1 });
  const queue = t.connect().queue<number>("q");
  await queue.pushAll(items(102));
  await t.connect().queue("q").claim();
  let done = 0;
  for (const owner of ["a", "b"]) {
    const own = t.connect({ owner }).queue<number>("q");
    fateOf(own.work(({ value }) => (value <= 100 ? fail() : done++), { onError }));
  }
  await t.advance(200);
  expect(done).toBe(1);
});
