/** Random commands on one dedupe key, with mixed modes and groups, keep the key's guarantees. */
import { expect, it } from "vitest";
import { SeededRandom } from "../../src/base/random.js";
import { ENTRY_FORMAT, listQueueItems, type PushedItem, SINCE } from "../../src/state/index.js";
import { name, Queue } from "./queue-driver.js";

const dedupeKey = "k";

function play(seed: number, counts: Record<string, number>): void {
  const random = new SeededRandom(seed);
  const one = <T>(...values: T[]): T => values[random.below(values.length)]!;
  const q = new Queue(seed % 16 === 0, {}, one(ENTRY_FORMAT, SINCE.requeueChecksKeys - 1));
  q.configure({ blockOnDead: seed % 3 === 0 || q.format === ENTRY_FORMAT });
  const items = () => listQueueItems(q.state, name, 0, 1_000).items;
  const claimed = () => items().filter(({ token }) => token > 0);
  const count = (what: string) => (counts[what] = (counts[what] ?? 0) + 1);
  /** The first value that was pushed in the newest format, and the last replacement since. */
  let [firstNew, replacement] = [q.format === ENTRY_FORMAT ? 0 : Number.POSITIVE_INFINITY, 0];

  for (let step = 1; step < 120; step++) {
    const isNewFormat = q.format === ENTRY_FORMAT;
    // Nothing is requeued or deleted at first, so that several dead items precede finalizing.
    const dice = random.below(isNewFormat ? 20 : 14);
    const [running] = claimed();
    if (!isNewFormat && step > 25 && items().every(({ dead }) => dead)) {
      [q.format, firstNew] = [ENTRY_FORMAT, step];
    } else if (dice < 5) {
      const pushed = Array.from({ length: one(1, 1, 2) }, () => ({
        value: `-${step}`,
        group: one("g", "g", "g", "h", ""),
        dedupeKey,
        dedupeMode: random.below(8) > 0 ? "untilFinished" : one("replace", "latest"),
        delayMs: one(0, 0, 0, 10),
      }));
      const push = { op: "push", name, items: pushed as PushedItem[] } as const;
      const ack = { op: "ack", name, token: running?.token ?? 0 } as const;
      const success = running === undefined ? [push] : one([push], [ack, push], [push, ack]);
      const { kind } = q.run({ kind: "kv.txn", compare: [], success, failure: [] });
      const replaces = pushed.some(({ dedupeMode }) => dedupeMode !== "untilFinished");
      if (kind === "txn" && replaces && isNewFormat) replacement = step;
    } else if (dice < 10) {
      for (const value of q.claim().split(" ").filter(Boolean)) {
        if (-Number(value) >= firstNew) expect(-Number(value)).toBeGreaterThanOrEqual(replacement);
        count("claims");
      }
    } else if (dice < 14 && running !== undefined) {
      const { token } = running;
      if (dice === 10) q.run({ kind: "queue.ack", name, token, puts: [] });
      else q.run({ kind: "queue.nack", name, token, outcome: one("dead", "retry"), delayMs: 0 });
    } else if (!isNewFormat) {
      q.pass(10);
    } else if (dice < 17) {
      const ids = one([], [one(1, ...items().map(({ id }) => id))]);
      if ("skipped" in q.run({ kind: "queue.requeue", name, ids })) count("skipping requeues");
    } else if (dice === 17) {
      const purge = { kind: "queue.purge", name, ids: [items().at(-1)?.id ?? 1] } as const;
      q.run(one({ ...purge, onlyDead: false }, { kind: "queue.cancel", name, dedupeKey }));
    } else if (dice === 18) {
      q.configure({ blockOnDead: random.below(4) > 0 });
    } else {
      q.pass(10);
    }

    if (isNewFormat) expect(claimed().length, `seed ${seed}, step ${step}`).toBeLessThan(2);
    const key = q.state.workQueues.takenKey(q.state.workQueues.get(name), dedupeKey);
    if (key?.earlierId) count("steps with an earlier item");
    if (key?.isReclaimed) count("steps with a reclaimed key");
  }
}

it("a key has one claim at a time, and no value runs after its replacement", () => {
  const counts: Record<string, number> = {};
  for (let seed = 1; seed <= 150; seed++) play(seed, counts);
  expect(Object.values(counts).filter(count => count > 30)).toHaveLength(4);
});
