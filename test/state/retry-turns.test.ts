/** Neither the retries of groups nor a backlog can starve the other side. */
import { describe, expect, test } from "vitest";
import { claimedItems, SINCE } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";
import { wrongQueue } from "./random/invariants.js";

const name = "q";

/** An item's value is its group, and values that begin with "-" have no group. */
class Queue extends Driver {
  constructor(values: string, format: number = SINCE.alternatingRetries) {
    super();
    this.format = format;
    this.do({ kind: "lease.grant", lease: "a", ttlMs: 60_000 });
    this.push(values);
  }

  push(values: string): void {
    const items = values.split(" ").map(value => ({ value, group: value[0] === "-" ? "" : value }));
    this.do({ kind: "queue.push", name, items });
  }

  claim(limit: number, lease = "a") {
    const result = this.do({ kind: "queue.claim", name, lease, limit, asksAgain: false });
    if (result.kind !== "claimed") throw new Error(result.kind);
    expect(wrongQueue(this.machine, name)).toBeNull();
    return claimedItems(this.machine.state, result);
  }

  /** Claims one item at a time, and gives the items that match `fails` back. */
  serve(count: number, fails = /^$/, how: object = { outcome: "return" }): string {
    const values = Array.from({ length: count }, () => {
      this.nowMs += 1_000;
      const { value, token } = this.claim(1)[0]!;
      if (fails.test(value)) this.do({ kind: "queue.nack", name, token, outcome: "retry", ...how });
      else this.do({ kind: "queue.ack", name, token, puts: [] });
      return value;
    });
    return values.join(" ");
  }
}

describe.each([
  ["returned at once", { outcome: "return" }],
  ["returned with a delay", { outcome: "return", delayMs: 500 }],
  ["failed", { delayMs: 500 }],
])("groups whose items are %s", (_, how) => {
  test("alternate with a backlog, and take turns among themselves", () => {
    expect(new Queue("A B c d e").serve(10, /[AB]/, how)).toBe("A A B A c B d A e B");
  });

  test("keep their positions until the upgrade is finalized", () => {
    const q = new Queue("A b c", SINCE.alternatingRetries - 1);
    const before = q.serve(3, /A/, how);
    q.format++;
    expect([before, q.serve(5, /A/, how)]).toEqual(["A A A", expect.stringContaining("b A c")]);
  });
});

test("a single retry goes before a backlog", () => {
  const q = new Queue("A b c d");
  const { token } = q.claim(1)[0]!;
  q.serve(1);
  q.do({ kind: "queue.nack", name, token, outcome: "return" });
  expect(q.serve(3)).toBe("A c d");
});

test("items without a group keep their positions", () => {
  expect(new Queue("-A -b c").serve(3, /A/)).toBe("-A -A -A");
});

test("requeued retries all go first", () => {
  const q = new Queue("A B c d");
  const items = q.claim(2);
  for (const { token } of items) q.do({ kind: "queue.nack", name, token, outcome: "retry" });
  q.do({ kind: "queue.requeue", name, ids: items.map(({ id }) => id).reverse() });
  expect(q.serve(4)).toBe("A B c d");
});

test("a batch alternates too, and a snapshot keeps the order and the turn", () => {
  const q = new Queue("A B C d e");
  for (const { token } of q.claim(3).reverse())
    q.do({ kind: "queue.nack", name, token, outcome: "return" });
  expect(q.serve(1)).toBe("C");
  q.machine = restored(q.machine, 1_000);
  expect(q.claim(9).map(({ value }) => value)).toEqual(["d", "B", "e", "A"]);
});

test("items that crash their workers are isolated, and return once each", () => {
  const q = new Queue("A B C");
  q.do({ kind: "queue.configure", name, settings: { maxAttempts: 6, retryMs: 0 } });
  for (const lease of ["b", "c", "d"]) {
    q.do({ kind: "lease.grant", lease, ttlMs: 60_000 });
    q.claim(3, lease);
    q.do({ kind: "lease.revoke", lease });
  }
  q.machine = restored(q.machine, 1_000);
  q.push("d x");
  const claimed = q.claim(4);
  expect(claimed.map(({ value }) => value)).toEqual(["d", "A", "x"]);
  q.push("e");
  q.do({ kind: "queue.ack", name, token: claimed[1]!.token, puts: [] });
  expect([q.serve(3), q.claim(1)]).toEqual(["B e C", []]);
});
