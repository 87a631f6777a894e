/** Dropping the keys of queues and sequences makes room. */
import { expect, test } from "vitest";
import { type Command, countDedupeKeys, listWorkQueues } from "../../src/state/index.js";
import { Driver } from "./driver.js";

const DROP = { kind: "queue.dropKeys", name: "q" } as const;

function pushKeyed(driver: Driver, count: number): void {
  for (let n = 0; n < count; n++)
    driver.do({ kind: "queue.push", name: "q", items: [{ value: "", dedupeKey: `${n}` }] });
}

test.each([
  [1_000, false],
  [1_001, true],
])("one command drops 1,000 of %i dedupe keys", (keys, more) => {
  const driver = new Driver();
  pushKeyed(driver, keys);
  expect(driver.do(DROP)).toEqual({ kind: "keysDropped", count: 1_000, more });
  expect(countDedupeKeys(driver.machine.state, "q")).toBe(keys - 1_000);
});

test("an entry whose work budget is used up drops no further batch", () => {
  const driver = new Driver();
  pushKeyed(driver, 6_000);
  const events = driver.apply(...Array(6).fill({ command: DROP }));
  expect(events.at(-1)).toMatchObject({ result: { kind: "refused" } });
  expect(countDedupeKeys(driver.machine.state, "q")).toBeGreaterThan(0);
});

test("a queue that had only dedupe keys is deleted with them", () => {
  const driver = new Driver();
  pushKeyed(driver, 1);
  const lease = { ttlMs: 1_000, id: "a" };
  const claim = driver.do({ kind: "queue.claim", name: "q", lease, limit: 1, asksAgain: false });
  if (claim.kind !== "claimed") throw new Error("the item must be claimable");
  driver.do({ kind: "queue.ack", name: "q", token: claim.token, puts: [] });
  const queues = (): number => listWorkQueues(driver.machine.state, "", "", 9).queues.length;
  expect(queues()).toBe(1);
  driver.do(DROP);
  expect(queues()).toBe(0);
});

test("keys can be dropped while the state is full", () => {
  const driver = new Driver({ maxStateBytes: 100_000 });
  const fill = (command: (key: string) => Command): void => {
    for (let n = 0; driver.do(command(`${n}`)).kind !== "refused"; ) n++;
  };
  const draw = (key: string): Command => ({ kind: "sequence.next", name: "s", count: 1, key });
  fill(draw);
  fill(dedupeKey => ({ kind: "queue.push", name: "q", items: [{ value: "", dedupeKey }] }));
  fill(key => ({ kind: "kv.put", key, value: "" }));
  expect(driver.do(DROP).kind).toBe("keysDropped");
  fill(key => ({ kind: "kv.put", key: `more/${key}`, value: "" }));
  expect(driver.do({ kind: "sequence.dropKeys", name: "s" }).kind).toBe("keysDropped");
  expect(driver.do(draw("new")).kind).toBe("sequence");
});
