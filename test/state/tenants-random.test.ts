/**
 * Random commands on two queues with tenants, keys and priorities. The general random test rarely
 * reaches these states, because it spreads its commands over all features.
 */
import { expect, it } from "vitest";
import { randomStream } from "../../src/base/random.js";
import { type Command, claimableItems } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";
import { wrongQueue } from "./random/invariants.js";

const QUEUES = ["q", "r"];

function commandsOf(seed: number, driver: Driver): () => Command {
  const random = randomStream(seed, "tenants");
  const below = (n: number) => random.below(n);
  const one = <const T>(...all: T[]): T => all[below(all.length)]!;
  const maybe = (odds: number, fields: object) => (below(odds) === 0 ? fields : {});
  const tenant = () => one("a", "b", "c");
  const key = () => one("k", "l", "m");
  const limits = () => ({
    ...maybe(2, { maxClaimed: one(0, 1, 2) }),
    ...maybe(4, { maxItems: one(0, 3, 6) }),
    ...maybe(2, { rateLimit: one(0, 1, 3) }),
    ...maybe(3, { rateWindowMs: one(500, 3_000) }),
  });
  const item = () => ({
    value: "",
    group: one("", "", "g", "h", "i"),
    ...(below(5) > 0
      ? { labels: { tenant: tenant(), other: tenant(), level: one("high", "", "low") } }
      : {}),
    ...maybe(8, { delayMs: 700 }),
    ...maybe(5, {
      dedupeKey: key(),
      dedupeMs: one(0, 2_000),
      ...maybe(2, { dedupeMode: one("untilFinished", "replace") }),
    }),
    ...maybe(4, {
      dedupeKey: key(),
      dedupeMs: 0,
      dedupeMode: "latest",
      ...maybe(2, { group: "" }),
      ...maybe(6, { delayMs: 0, atMs: driver.machine.state.wallTimeMs + one(-1, 500) }),
    }),
  });
  let leases = 10;
  return () => {
    driver.nowMs += below(100) === 0 ? 600_000 : one(0, 0, 50, 300, 1_000);
    const { workQueues, leases: live } = driver.machine.state;
    const lease = leases.toString(16);
    if (!live.has(lease)) return { kind: "lease.grant", lease, ttlMs: 600_000 };
    const name = one("q", "q", "q", "r");
    const all = workQueues.items.values("", null).filter(it => workQueues.ofItem(it).name === name);
    const claimed = all.filter(it => it.token > 0);
    const token = claimed.length > 0 ? one(...claimed).token : 1;
    const ids = all.length > 0 && below(4) > 0 ? [one(...all).id, one(...all).id] : [];
    const outcome = one("retry", "return", "return", "dead");
    const success = [
      { op: "ack", name, token },
      { op: "push", name, items: [item()] },
    ] as const;
    const label = one("tenant", "tenant", "tenant", "other");
    const settings = {
      maxAttempts: 6,
      keepDeadMs: one(0, 600_000),
      priorityLabel: seed % 3 === 0 ? "" : one("level", "level", ""),
      retryMs: one(0, 100),
      blockOnDead: one(false, true),
      maxRunMs: one(0, 0, 3_000),
      ...maybe(3, { rateLimit: one(0, 5), rateWindowMs: 1_000 }),
    };
    const weighted: [number, Command][] = [
      [16, { kind: "queue.push", name, items: [item(), item()] }],
      [24, { kind: "queue.claim", name, lease, limit: one(1, 2, 10), asksAgain: false }],
      [12, { kind: "queue.ack", name, token, puts: [] }],
      [8, { kind: "queue.nack", name, token, outcome, delayMs: one(0, 400, 2_000) }],
      [4, { kind: "kv.txn", compare: [], failure: [], success }],
      // Frequent crashes isolate items.
      [seed % 2 === 0 ? 4 : 16, { kind: "lease.revoke", lease }],
      [2, { kind: "queue.cancel", name, dedupeKey: key(), includeRunning: one(false, true) }],
      [4, { kind: "queue.requeue", name, ids }],
      [4, { kind: "queue.purge", name, ids, onlyDead: one(false, true) }],
      [
        3,
        {
          kind: "queue.configureTenants",
          name,
          label,
          limits: limits(),
          ...maybe(2, { returnDelaysTenant: below(3) > 0 }),
        },
      ],
      [1, { kind: "queue.configureTenants", name, off: true, limits: {} }],
      [
        4,
        {
          kind: "queue.limitTenant",
          name,
          tenant: tenant(),
          limits: limits(),
          ...maybe(3, { clear: true }),
          ...maybe(2, { paused: below(3) === 0, why: "unpaid" }),
        },
      ],
      [4, { kind: "queue.configure", name, settings }],
    ];
    const command = one(...weighted.flatMap(([weight, it]) => Array<Command>(weight).fill(it)));
    if (command.kind === "lease.revoke") leases++;
    return command;
  };
}

it.each(Array.from({ length: 12 }, (_, n) => n + 1))(
  "seed %i keeps the indexes right, wakes workers, and gives a reloaded copy the same state",
  seed => {
    const [live, copy] = [new Driver(), new Driver()];
    copy.recorder.endsSlices = true;
    const woken = new Set<string>();
    Object.assign(live.recorder, { itemsClaimable: (name: string) => woken.add(name) });
    const next = commandsOf(seed, live);
    const isClaimable = (name: string) => claimableItems(live.machine.state, name) > 0;
    for (let step = 0; step < 400; step++) {
      const idle = QUEUES.filter(name => !isClaimable(name));
      const entry = live.entry([{ command: next() }]).slice();
      woken.clear();
      for (const driver of [live, copy]) driver.applyBytes(entry);
      expect(copy.recorder.take(), `step ${step}`).toEqual(live.recorder.take());
      const missed = idle.filter(name => isClaimable(name) && !woken.has(name));
      const wrong = QUEUES.flatMap(name => wrongQueue(live.machine, name) ?? []);
      expect([...missed, ...wrong], `step ${step}`).toEqual([]);
      if (step % 15 !== 0) continue;
      copy.machine = restored(copy.machine, 4_096);
      expect(copy.machine.counters()).toEqual(live.machine.counters());
      expect(copy.machine.hash()).toEqual(live.machine.hash());
    }
  },
);
