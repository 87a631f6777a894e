/** While its peers have no result, a failing worker waits only briefly, and only for last attempts. */
import { expect, it } from "vitest";
import { MINUTE } from "../../diagnosis/situation.js";
import { Fleet, name } from "./fleet.js";

function fleet(maxAttempts: number, items: number): Fleet {
  const w = new Fleet();
  w.do("queue.configure", { name, maxAttempts });
  w.push(items);
  return w;
}

function claimOf(w: Fleet) {
  const asked = w.s
    .client(2)
    .call("queue.claim", { name, lease: w.leases.bad, waitMs: -1, limit: 9 });
  w.pass(100);
  return asked;
}
const waits = (w: Fleet): boolean => !claimOf(w).outcome;

it.each<[string, boolean, (w: Fleet) => unknown]>([
  ["has just begun an item of the backlog", true, w => w.claim("good")],
  ["has failed its previous item", false, w => w.play("g").claim("good")],
  [
    "holds no item",
    false,
    w => [w.verdict("good"), w.do("queue.claim", { name, lease: w.alive("bad") })],
  ],
  ["began its item long ago", false, w => [w.claim("good"), w.pass(20_000)]],
  ["began before the backlog's push", false, w => [w.claim("good", 20), w.push(20)]],
  ["began long after the failures", false, w => [w.play("b").pass(20_000), w.claim("good")]],
])("an untried item waits for a peer that %s: %s", (_, expected, prepare) => {
  const w = fleet(1, 20);
  prepare(w);
  expect(waits(w.play("bbbbb"))).toBe(expected);
});

it("a peer's empty claim does not hide the item that it holds", () => {
  const w = fleet(2, 7);
  w.claim("good");
  const { items } = w.claim("bad", 6);
  w.claim("good");
  for (const { token } of items) w.do("queue.nack", { name, token, delayMs: 0 });
  expect(waits(w)).toBe(true);
});

it.each([true, false])("an exited peer's success counts on if another peer is left: %s", isLeft => {
  const w = fleet(1, 20);
  const { token } = w.claim("good").items[0]!;
  w.pass(5 * MINUTE);
  w.play("bbbbb").do("queue.ack", { name, token });
  w.claim("good");
  if (isLeft) w.do("queue.claim", { name, lease: w.alive("third") });
  w.do("lease.revoke", { lease: w.leases.good });
  // A worker that takes a new lease for each item has none between its items.
  expect(w.play("b").verdict().isFailing).toBe(true);
  w.pass(20_000);
  expect(w.verdict().isFailing).toBe(isLeft || undefined);
});

it("an item that has further attempts does not wait", () => {
  const w = fleet(10, 20);
  w.claim("good");
  expect(waits(w.play("bbbbb"))).toBe(false);
});

/** The peer has a long item, and all other items are at their last attempt. */
function onlyRetries(): Fleet {
  const w = fleet(2, 7);
  w.do("queue.push", { name, items: [{ value: "", group: "g" }] });
  w.claim("good");
  w.pass(MINUTE);
  for (const { token } of w.claim("bad", 7).items) w.do("queue.nack", { name, token, delayMs: 0 });
  return w;
}

it("last retries wait for a long item, and are given out one at a time", () => {
  const w = onlyRetries();
  const asked = claimOf(w);
  w.pass(10_000);
  expect(asked.outcome ?? null).toBe(null);
  w.pass(15_000);
  expect(asked.outcome).toMatchObject({ result: { items: [{ attempt: 2 }] } });
});

it("last retries wait for ten minutes at most", () => {
  const w = onlyRetries();
  w.pass(10 * MINUTE);
  expect(waits(w)).toBe(false);
});

it.each(["g", "other"])("last retries do not delay an untried item of the group %s", group => {
  const w = onlyRetries();
  w.do("queue.push", { name, items: [{ value: "", group }] });
  expect(waits(w)).toBe(false);
});

it.each([
  ["an idle peer on a follower gets a last retry before the failing worker", "G", "good"],
  ["so does an idle peer that has restarted", "G", "good", true],
  ["so does an idle peer that has never had an item", "", "good"],
  ["a peer that fails too gets no head start", "gg", "bad"],
])("%s", (_, before, winner, hasRestarted = false) => {
  const w = fleet(2, 1).play(`${before}bbbbbb`);
  if (hasRestarted) {
    w.do("lease.revoke", { lease: w.leases.good });
    w.leases.good = w.alive("good");
  }
  w.push();
  const { token } = w.claim("bad").items[0]!;
  const [bad, good] = [w.leases.bad, w.leases.good].map((lease, at) =>
    w.s.client(at + 1).call("queue.claim", { name, lease, waitMs: -1 }),
  );
  w.pass(10);
  w.do("queue.nack", { name, token, delayMs: 0 });
  w.pass(100);
  expect({ bad, good }[winner]?.outcome).toMatchObject({ result: { items: [{ attempt: 2 }] } });
});
