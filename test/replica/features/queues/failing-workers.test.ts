/** A worker with a series of failures gives way on a suspicion, and is named only with evidence. */
import { describe, expect, it } from "vitest";
import { RecentCounts } from "../../../../src/replica/features/queues/recent-counts.js";
import {
  MAX_FAILED_ITEMS,
  MAX_WORKERS,
  WorkerRecords,
} from "../../../../src/replica/features/queues/worker-records.js";
import { HOUR, MINUTE } from "../../diagnosis/situation.js";
import { Fleet, name } from "./fleet.js";

it.each([
  ["other workers complete its items", "bGGbGbGbGb", true, true],
  ["it has failed too few items", "bGGbGbGb", false, false],
  ["too few of its items have succeeded", "bbbGGbbGb", true, false],
  ["it has succeeded since", "bGGbGbGbGbB", false, false],
  ["the evidence is older than its last success", "bGGbGbGBbbbbb", false, false],
  ["only retries succeed, and go to the other worker", "bGbGbGbGbGbGb", false, false],
  ["only third attempts succeed", "gbGgbGgbGgbGgbGgb", false, false],
  ["all workers fail", "bgbgbgbgbgbgbgbgbgbg", false, false],
  ["the other worker has begun to fail too", "bGGbbbbbg", false, false],
  ["failures are usual in the queue", `${"gggG".repeat(5)}bGGbGbGbGb`, false, false],
  [
    "the queue has had several outages",
    `${`${"g".repeat(60)}G`.repeat(6)}${"b".repeat(30)}GGb`,
    true,
    false,
  ],
  ["the queue has had one long outage", `${"g".repeat(90)}GbGG${"bG".repeat(7)}`, true, true],
])("%s", (_, steps, givesWay, isNamed) => {
  const w = new Fleet().play(steps);
  expect([w.verdict().isFailing, w.verdict("good").isFailing]).toEqual([
    givesWay || undefined,
    undefined,
  ]);
  expect(w.named()).toEqual(isNamed ? ["bad"] : []);
});

it("a worker is blamed although the other worker also fails some bad items", () => {
  const w = new Fleet().play("bGG");
  for (let round = 0; round < 6; round++) {
    w.push(2);
    const [ordinary, invalid] = [w.claim("bad"), w.claim("good")].map(({ items }) => items[0]!);
    w.do("queue.nack", { name, token: ordinary!.token, delayMs: 0 });
    w.do("queue.nack", { name, token: invalid!.token, outcome: "dead" });
    w.play("G");
  }
  expect(w.play("b").verdict().isFailing).toBe(true);
  expect(w.named()).toEqual(["bad"]);
});

describe("after an outage", () => {
  /** The worker "bad" fails six items during an outage, and "good" completes them afterwards. */
  function recovered(duringOutage: (w: Fleet) => unknown): Fleet {
    const w = new Fleet();
    w.push(6);
    for (const { token } of w.claim("bad", 6).items)
      w.do("queue.nack", { name, token, delayMs: 0 });
    duringOutage(w);
    return w.play("GGGGGGG");
  }

  it("a worker that has not had another item is not blamed", () => {
    const w = recovered(() => {});
    expect([w.verdict().isFailing, w.named()]).toEqual([undefined, []]);
  });

  it("a worker is not named because a peer's long item finished during the outage", () => {
    const w = new Fleet();
    w.push(7);
    const long = w.claim("good").items[0]!;
    for (const { token } of w.claim("bad", 6).items) {
      w.do("queue.nack", { name, token, delayMs: 1_000 });
      if (token === long.token + 1) w.do("queue.ack", { name, token: long.token });
    }
    w.pass(2_000);
    expect(w.play("GGGGGG").named()).toEqual([]);
  });

  it("one bad item does not name a worker, if the other worker met the outage too", () => {
    const w = recovered(during => during.play("g"));
    expect(w.play("b").named()).toEqual([]);
  });
});

it("a suspect that has had all first attempts lets another worker have the next one", () => {
  const w = new Fleet().play("bGbGbGbGbG");
  const [, good] = [w.leases.bad, w.leases.good].map(lease => {
    const asked = w.s.client(2).call("queue.claim", { name, lease, waitMs: -1 });
    w.pass(10);
    return asked;
  });
  w.push();
  w.pass(100);
  expect(good?.outcome).toMatchObject({ result: { items: [{ attempt: 1 }] } });
});

it("only a blamed worker learns that others hold items, and gets one item at a time", () => {
  const w = new Fleet();
  w.push();
  w.claim("good");
  expect(w.verdict()).toMatchObject({ items: { length: 2 } });
  expect(w.verdict().othersClaimed).toBeUndefined();
  w.do("queue.purge", { name, ids: w.claim("good", 4).items.map(({ id }) => id) });
  expect(w.play("bGGbGbGbGb").verdict()).toMatchObject({ othersClaimed: 1, items: { length: 1 } });
});

it.each([
  ["idle", 2 * MINUTE],
  ["busy", HOUR],
])("a worker stops giving way when the %s other workers no longer succeed", (how, afterMs) => {
  const w = new Fleet().play("bGGbGbGbGb");
  if (how === "busy") w.claim("good");
  w.pass(afterMs - 10_000);
  expect(w.verdict().isFailing).toBe(true);
  w.pass(20_000);
  expect(w.verdict().isFailing).toBeUndefined();
});

it("a worker keeps giving way to a busy peer after the last successful peer has exited", () => {
  const w = new Fleet().play("bGGbGbGbGb");
  w.do("queue.claim", { name, lease: w.alive("third") });
  w.do("lease.revoke", { lease: w.leases.good });
  w.pass(5 * MINUTE);
  expect(w.verdict().isFailing).toBe(true);
});

it.each([
  ["a short item", 0, 0, 15_000],
  ["a very slow item", 20 * MINUTE, 0, 615_000],
  ["a slow item", MINUTE, 0, 135_000],
  ["a short item after a long series", 0, MINUTE, 135_000],
])(
  "without evidence, a peer's success with %s counts in proportion",
  (_, itemMs, seriesMs, forMs) => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 1 });
    w.push(20);
    if (seriesMs > 0) w.play("b").pass(seriesMs);
    const { token } = w.claim("good", 2).items[0]!;
    w.pass(itemMs);
    w.play("bbbbb").do("queue.ack", { name, token });
    w.claim("good");
    w.play("b").pass(forMs - 10_000);
    expect(w.verdict().isFailing).toBe(true);
    w.pass(20_000);
    expect(w.verdict().isFailing).toBeUndefined();
  },
);

it.each([
  ["only finishes its earlier items", false],
  ["has asked for another item in vain", true],
])("without evidence, a worker gives way to a peer that %s: %s", (_, asks) => {
  const w = new Fleet();
  w.do("queue.configure", { name, maxAttempts: 1 });
  w.push(2);
  const { token } = w.claim("good", 2).items[0]!;
  w.pass(1_000);
  w.play("bbbbb").do("queue.ack", { name, token });
  if (asks) w.claim("good");
  expect(w.play("b").verdict().isFailing).toBe(asks || undefined);
});

describe("an item's last attempt", () => {
  function waitingForIt(waitMs = -1) {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbGb");
    const asked = w.s.client(2).call("queue.claim", { name, lease: w.leases.bad, waitMs });
    w.pass(20_000);
    return { w, asked };
  }

  it("is left to the other workers, and the blamed worker gets the next item", () => {
    const { w, asked } = waitingForIt();
    expect(asked.outcome ?? null).toBe(null);
    w.play("G").push();
    w.pass(10_000);
    expect(w.s.result(asked).items).toMatchObject([{ attempt: 1 }]);
  });

  it("wakes another worker, although the blamed worker has waited for longer", () => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbG").push();
    const { token } = w.claim("bad").items[0]!;
    const [, good] = [w.leases.bad, w.leases.good].map(lease => {
      const asked = w.s.client(2).call("queue.claim", { name, lease, waitMs: -1 });
      w.pass(10);
      return asked;
    });
    w.do("queue.nack", { name, token, delayMs: 0 });
    w.pass(100);
    expect(good?.outcome).toMatchObject({ result: { items: [{ attempt: 2 }] } });
  });

  it("goes to the blamed worker if no other worker is left, or when its wait is over", () => {
    const { w, asked } = waitingForIt();
    w.pass(2 * MINUTE);
    expect(w.s.result(asked).items).toMatchObject([{ attempt: 2 }]);
    expect(waitingForIt(10_000).asked.outcome).toMatchObject({ ok: true });
  });

  it("blocks the items behind it for two minutes at most", () => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbG").push();
    w.claim("good");
    w.play("b");
    const asked = w.s.client(2).call("queue.claim", { name, lease: w.leases.bad, waitMs: -1 });
    w.pass(100_000);
    expect(asked.outcome ?? null).toBe(null);
    w.pass(30_000);
    expect(asked.outcome).toMatchObject({ ok: true });
  });

  it("is left to the other workers for as long as they keep taking such items", () => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbGbG").push(4);
    const tokens = [1, 2, 3, 4].map(() => w.claim("bad").items[0]!.token);
    for (const token of tokens) w.do("queue.nack", { name, token, delayMs: 0 });
    const asked = w.s.client(2).call("queue.claim", { name, lease: w.leases.bad, waitMs: -1 });
    for (let item = 0; item < 3; item++) w.play("G").pass(MINUTE);
    expect(asked.outcome ?? null).toBe(null);
  });

  it("goes to the blamed worker after five minutes, so that a repaired host can return", () => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbGbG").push(9);
    const tokens = Array.from({ length: 9 }, () => w.claim("bad").items[0]!.token);
    for (const token of tokens) w.do("queue.nack", { name, token, delayMs: 0 });
    const asked = w.s.client(2).call("queue.claim", { name, lease: w.leases.bad, waitMs: -1 });
    for (let item = 0; item < 6; item++) w.play("G").pass(MINUTE);
    expect(asked.outcome).toMatchObject({ result: { items: [{ attempt: 2 }] } });
  });

  it.each([20, 50])("is withheld if its delay of %i ms ends together with the claim", delayMs => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbGbG").push(2);
    w.do("queue.nack", { name, token: w.claim("bad").items[0]!.token, delayMs });
    w.pass(20);
    const asked = w.s.client(1).call("queue.claim", { name, lease: w.leases.bad, waitMs: -1 });
    w.pass(100);
    expect(asked.outcome ?? null).toBe(null);
  });

  it("does not delay the stored response of a claim that is sent again", () => {
    const w = new Fleet();
    w.do("queue.configure", { name, maxAttempts: 2 });
    w.play("bGGbGbGbGbG").push(2);
    const [params, key] = [{ name, lease: w.leases.bad, waitMs: -1 }, { idempotencyKey: "k" }];
    const { items } = w.s.result(w.s.client(2).call("queue.claim", params, key));
    w.play("b");
    const again = w.s.client(3).call("queue.claim", params, key);
    w.pass(10_000);
    expect(again.outcome).toMatchObject({ result: { items: [{ token: items[0]?.token }] } });
  });

  it("is not withheld if it is the item's only attempt, whose failure counts", () => {
    const w = new Fleet().play("bGGbGbGbGbG");
    w.do("queue.configure", { name, maxAttempts: 1 });
    w.push();
    const asked = w.s.client(2).call("queue.claim", { name, lease: w.leases.bad, waitMs: -1 });
    w.pass(100);
    expect(asked.outcome).toMatchObject({ ok: true });
    w.do("queue.nack", { name, token: w.s.result(asked).items[0]!.token });
    expect(w.do("queue.inspect", { name, workers: true }).recentWorkers?.[0]?.failed).toBe(6);
  });

  it("does not keep the blamed worker from learning that its lease has ended", () => {
    const { w, asked } = waitingForIt();
    w.do("lease.revoke", { lease: w.leases.bad });
    w.pass(10_000);
    expect(asked.outcome).toMatchObject({ ok: false });
  });
});

describe("the finding", () => {
  const codes = (w: Fleet): string[] => w.findings().map(({ code }) => code);
  function failing(times = 10, forMs = MINUTE): Fleet {
    const w = new Fleet().play("bGG");
    w.pass(forMs);
    return w.play("bG".repeat(times - 1));
  }

  it("names the worker and its error, even while the queue is empty", () => {
    const w = failing();
    const cause = /^bad has failed 10 attempts in a row .* 10 of those .*: ffmpeg: not found\.$/;
    expect(w.findings()).toMatchObject([{ code: "worker-failing", name, cause }].map(matching));
    const explained = w.do("diagnosis.explain", { name });
    expect(JSON.stringify(explained)).toMatch(/worker-failing/);
    expect(JSON.stringify(explained)).toMatch(/bad completed 0 and failed 10; good completed 11/);
    expect(w.do("queue.inspect", { name, workers: true })).toMatchObject({
      workers: ["bad"],
      recentWorkers: [
        { owner: "bad", done: 0, failed: 10, isFailing: true, lastError: "ffmpeg: not found" },
        { owner: "good", done: 11, failed: 0 },
      ],
    });
  });

  it("is withheld while the other workers have series that are nearly as long", () => {
    expect(codes(failing().play("gggggggGgggggggG"))).toEqual([]);
  });

  it("needs a longer series if the other workers fail too", () => {
    const w = failing().play("gG".repeat(12));
    expect([codes(w.play("bGbG")), codes(w.play("bG".repeat(4)))]).toEqual([
      [],
      ["worker-failing"],
    ]);
  });

  it("needs ten failures and a minute", () => {
    expect([codes(failing(9)), codes(failing(10, 30_000))]).toEqual([[], []]);
  });

  it.each([
    ["a success", (w: Fleet) => w.play("B"), 0],
    ["the worker's exit", (w: Fleet) => w.do("lease.revoke", { lease: w.leases.bad }), MINUTE],
    ["an hour without items", () => {}, HOUR],
  ])("is resolved by %s", (_, act, afterMs) => {
    const w = failing();
    act(w);
    w.pass(afterMs);
    expect(codes(w)).toEqual([]);
  });
});

function matching({ cause, ...rest }: { cause: RegExp }) {
  return { ...rest, cause: expect.stringMatching(cause) };
}

it("the records are bounded, and a snapshot clears them", () => {
  const state = { leases: { get: () => ({ owner: "" }) } };
  const records = new WorkerRecords({ machine: { state, clusterTimeMs: 0 } } as never);
  const fail = (id: number, lease: string): void =>
    records.attemptEnded({
      queue: `q${id % 7}`,
      id,
      lease,
      attempt: 1,
      claimedMs: 0,
      outcome: "failed",
      error: "",
    });
  for (let id = 0; id < 7_000; id++) fail(id, "flooding");
  expect(records.size).toEqual({ workers: 7, items: 1_400 });
  for (let id = 0; id < 100_000; id++) fail(id, `lease ${id}`);
  expect(records.size.workers).toBeLessThanOrEqual(MAX_WORKERS);
  expect(records.size.items).toBeLessThanOrEqual(MAX_FAILED_ITEMS);
  records.restored();
  expect(records.size).toEqual({ workers: 0, items: 0 });
});

it("a node that has installed a snapshot blames no worker", () => {
  const w = new Fleet().play("bGGbGbGbGb");
  const { s } = w;
  expect(w.verdict().isFailing).toBe(true);
  s.log(3).lagging = true;
  const claim = s.result(s.client(1).call("queue.claim", { name, lease: w.leases.bad }));
  s.result(s.client(1).call("queue.ack", { name, token: claim.items[0]!.token }));
  s.log(1).host.snapshotWanted();
  while (s.log(1).snapshots.at(-1)?.done !== true) w.pass(5_000);
  s.log(3).jump(s.log(1));
  w.pass(100);
  expect(w.verdict().isFailing).toBeUndefined();
});

it("the counts cover the last 15 minutes", () => {
  const counts = new RecentCounts();
  for (let minute = 0; minute < 40; minute++)
    counts.add(minute * MINUTE, minute % 3 > 0 ? "done" : "failed");
  expect([39, 53, 54].map(minute => counts.totals(minute * MINUTE))).toMatchObject([
    { done: 10, failed: 5 },
    { done: 0, failed: 1 },
    { done: 0, failed: 0 },
  ]);
  counts.add(HOUR, "done");
  expect(counts.totals(HOUR)).toEqual({ done: 1, failed: 0, evidence: 0 });
});
