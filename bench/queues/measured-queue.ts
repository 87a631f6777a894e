/** A queue of one system. */
export interface MeasuredQueue {
  readonly name: string;
  push(value: string): Promise<unknown>;
  /** Works on `count` items, `concurrency` at once, with a handler that does nothing. */
  work(count: number, concurrency: number): Promise<void>;
  stop(): Promise<void>;
}

const VALUE = JSON.stringify({ id: "a7", text: "x".repeat(80) });

/** Pushes `items` items and then works on them. Returns the items per second of both steps. */
export async function measureRound(
  queue: MeasuredQueue,
  items: number,
  concurrency: number,
  value: () => string = () => VALUE,
): Promise<Record<"push" | "work", number>> {
  const perSecond = async (step: () => Promise<unknown>): Promise<number> => {
    const begunMs = performance.now();
    await step();
    return Math.round((1_000 * items) / (performance.now() - begunMs));
  };
  let left = items;
  const pushSome = async (): Promise<void> => {
    while (left-- > 0) await queue.push(value());
  };
  const push = await perSecond(() => Promise.all(Array.from({ length: concurrency }, pushSome)));
  return { push, work: await perSecond(() => queue.work(items, concurrency)) };
}
