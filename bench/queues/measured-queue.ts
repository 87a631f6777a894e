/** A queue of one system. */
export interface MeasuredQueue {
  readonly name: string;
  push(value: string): Promise<unknown>;
  /** Works on `count` items, `concurrency` at once, with a handler that does nothing. */
  work(count: number, concurrency: number): Promise<void>;
  stop(): Promise<void>;
}

const CONCURRENCY = 64;
const WARM_UP_ROUNDS = 2;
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

export interface RatesInTurns<System extends string> {
  readonly items: number;
  readonly concurrency: number;
  /** The items per second in each round. */
  readonly rates: Readonly<Record<System, Readonly<Record<"push" | "work", number[]>>>>;
}

/** Starts and stops the systems. They take turns, and their order is reversed after each round. */
export async function measureInTurns<System extends string>(
  starts: Readonly<Record<System, () => Promise<MeasuredQueue>>>,
  items: number,
  rounds: number,
): Promise<RatesInTurns<System>> {
  const rates = {} as Record<System, Record<"push" | "work", number[]>>;
  const queues: [System, MeasuredQueue][] = [];
  try {
    for (const system of Object.keys(starts) as System[]) {
      queues.push([system, await starts[system]()]);
      rates[system] = { push: [], work: [] };
    }
    for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
      for (const [system, queue] of round % 2 === 0 ? queues : queues.toReversed()) {
        const { push, work } = await measureRound(queue, items, CONCURRENCY);
        if (round < 0) continue;
        rates[system].push.push(push);
        rates[system].work.push(work);
        console.log(`round ${round + 1}, ${system}: ${push} pushes/s, ${work} claims/s`);
      }
    }
  } finally {
    await Promise.all(queues.map(([, queue]) => queue.stop()));
  }
  return { items, concurrency: CONCURRENCY, rates };
}
