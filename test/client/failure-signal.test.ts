/** Programs must be able to tell a function's failure from a loss, and from a normal return. */
import { expect, test } from "vitest";
import { begin, fateOf } from "../testing/begin.js";

test("onError sees the signal of a failed handler before it fires", async () => {
  const t = await begin({ nodes: 1 });
  const queue = t.connect().queue("q");
  await queue.push(1);
  const seen: [AbortSignal, boolean][] = [];
  await queue.work(() => Promise.reject(new Error("boom")), {
    untilEmpty: true,
    onError: (_error, { signal }) => seen.push([signal, signal.aborted]),
  });
  expect(seen.map(([signal, was]) => [was, signal.reason.details.failed])).toEqual([[false, true]]);
});

test("the tasks of a partition's function outlast its return, but not its failure", async () => {
  const t = await begin({ nodes: 1 });
  const signals: AbortSignal[] = [];
  const before: boolean[][] = [];
  const follow = ({ signal }: { signal: AbortSignal }): void => {
    signals.push(signal);
    before.push(signals.map(({ aborted }) => aborted));
    if (signals.length === 2) throw new Error("boom");
  };
  fateOf(
    t
      .connect()
      .partitions("p", { count: 1 })
      .work(follow, { onError: () => {} }),
  );
  await t.advance(5000);
  expect(before).toEqual([[false], [false, false], [true, true, false]]);
});
