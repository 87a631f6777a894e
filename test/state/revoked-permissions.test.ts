/** What becomes of locks, waits and claims when their user loses the right to them. */
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { VERB_BIT } from "../../src/state/core/access/verbs.js";
import {
  type AccessChange,
  type Caller,
  type Command,
  type CommandResult,
  claimableItems,
  claimedItems,
  inspectLock,
  listLocks,
  NEED,
  type Need,
  nextDeadlineMs,
  viewWorkQueue,
} from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, type Event, restored } from "./driver.js";

const ROUNDS = { numRuns: cases(150) };
const ROOT: Caller = { user: 2, credential: 0 };
const MINUTE = 60_000;

class World extends Driver {
  readonly all: Event[] = [];

  change(change: AccessChange): CommandResult {
    return this.as(ROOT, { kind: "access.change", change });
  }

  as(caller: Caller, command: Command): CommandResult {
    const events = this.apply({ caller, command });
    this.all.push(...events);
    const last = events.at(-1);
    if (last?.event !== "answer") throw new Error("the last event must be the answer");
    return last.result;
  }

  user(name: string): Caller {
    return { user: this.machine.access.users.get(name)?.id ?? 0, credential: 0 };
  }

  /** Passes time, as the leader does when something is due; returns what was reported. */
  pass(ms: number): Event[] {
    const before = this.all.length;
    const endMs = this.nowMs + ms;
    for (let due = 0; due <= endMs; due = nextDeadlineMs(this.machine.state)) {
      this.nowMs = Math.max(this.nowMs, due);
      this.all.push(...this.apply());
    }
    this.nowMs = endMs;
    this.all.push(...this.apply());
    return this.all.slice(before);
  }

  held(name: string): readonly string[] {
    return inspectLock(this.machine.state, name, 10).holders.map(({ lease }) => lease);
  }
}

const acquire = (name: string, lease: string): Command => ({
  kind: "lock.acquire",
  name,
  lease: { id: lease, ttlMs: 10_000 },
  wait: true,
});

const permit = (prefix: string, ...verbs: readonly (keyof typeof VERB_BIT)[]): AccessChange => ({
  kind: "role.permit",
  role: "r",
  span: { from: prefix, to: `${prefix.slice(0, -1)}0` },
  verbs: verbs.reduce((bits, verb) => bits | VERB_BIT[verb], 0),
});

/** Rights are enforced; ana may lock below `a/`, and work on the queue `q`. */
function enforced(world = new World()): World {
  for (const user of ["root", "ana"]) world.change({ kind: "user.add", user, password: "" });
  world.change({ kind: "role.add", role: "r" });
  world.change(permit("a/", "lock"));
  world.change(permit("q/", "work"));
  world.change({ kind: "user.grant", user: "ana", role: "r" });
  world.change({ kind: "auth.configure", mode: "on" });
  return world;
}

const LOSSES: readonly (readonly [string, AccessChange, string])[] = [
  ["its role", { kind: "user.revoke", user: "ana", role: "r" }, 'no right to "lock"'],
  ["the role's permission", permit("a/", "read"), 'no right to "lock"'],
  ["the whole role", { kind: "role.remove", role: "r" }, 'no right to "lock"'],
  ["its user", { kind: "user.remove", user: "ana" }, "removed"],
];

describe("a lock whose holder loses", () => {
  test("its role takes the other locks on its private lease with it in short steps", () => {
    const world = enforced();
    const ana = world.user("ana");
    world.as(ana, acquire("a/0", "1"));
    for (let n = 1; n <= 50; n++)
      world.as(ana, { kind: "lock.acquire", name: `a/${n}`, lease: "1", wait: false });
    world.change({ kind: "user.revoke", user: "ana", role: "r" });
    world.pass(1);
    world.nowMs += MINUTE;
    const { machine, recorder } = world;
    recorder.endsSlices = true;
    machine.apply(machine.appliedIndex + 1, world.entry([]), recorder);
    expect(recorder.events.length).toBeLessThan(10);
    while (machine.isHalfApplied) machine.resume();
    expect(machine.counters().keys).toBe(0);
  });

  test.each(LOSSES)("%s keeps a lengthened lease's lock for one more TTL", (_what, loss) => {
    const world = enforced();
    const ana = world.user("ana");
    world.as(ana, acquire("a/1", "1"));
    world.as(ana, { kind: "lease.lengthen", lease: "1", ttlMs: 10 * MINUTE });
    world.as(ROOT, acquire("a/1", "2"));
    world.change(loss);
    world.pass(5 * MINUTE);
    // Neither a restored permission nor another loss changes the break.
    world.change(permit("a/", "lock"));
    world.change(permit("q/", "read"));
    world.pass(6 * MINUTE - 1);
    const [holder] = inspectLock(world.machine.state, "a/1", 1).holders;
    expect(holder).toMatchObject({ lease: "1", asked: { breaks: true } });
    expect(JSON.stringify(world.pass(2))).toContain('"isDenied":true');
    expect(world.held("a/1")).toEqual(["2"]);
  });

  test("its role loses a lengthened lease's lock on time in a full state", () => {
    const world = enforced(new World({ maxStateBytes: 100_000 }));
    const ana = world.user("ana");
    world.as(ana, acquire("a/1", "1"));
    world.as(ana, { kind: "lease.lengthen", lease: "1", ttlMs: 10 * MINUTE });
    let n = 0;
    while (world.as(ROOT, { kind: "kv.put", key: `k${n++}`, value: "" }).kind !== "refused");
    while (world.as(ROOT, acquire(`b/${n++}`, `${n}`)).kind !== "refused");
    expect(world.change({ kind: "user.revoke", user: "ana", role: "r" }).kind).not.toBe("refused");
    world.pass(11 * MINUTE - 1);
    expect(world.held("a/1")).toEqual(["1"]);
    world.pass(2);
    expect(world.held("a/1")).toEqual([]);
  });

  test("its role cannot gain time by lengthening its lease", () => {
    const world = enforced();
    const ana = world.user("ana");
    world.as(ana, acquire("a/1", "1"));
    world.change({ kind: "user.revoke", user: "ana", role: "r" });
    const lengthen = { kind: "lease.lengthen", lease: "1", ttlMs: 10 * MINUTE } as const;
    expect(world.as(ana, lengthen)).toMatchObject({ code: "INVALID_PARAMETER" });
    world.pass(MINUTE + 1);
    expect(world.held("a/1")).toEqual([]);
  });

  test.each(LOSSES)("%s ends a minute later, and the next gets it", (_what, loss, why) => {
    const world = enforced();
    const ana = world.user("ana");
    const held = world.as(ana, acquire("a/1", "1"));
    expect(world.as(ROOT, acquire("a/1", "2")).kind).toBe("waiting");
    world.change(loss);
    const asked = world.pass(1).find(({ event }) => event === "yieldAsked");
    expect(asked).toMatchObject({ ask: { lease: "1", graceMs: MINUTE } });
    expect(JSON.stringify(asked)).toContain(why.replaceAll('"', '\\"'));
    expect(inspectLock(world.machine.state, "a/1", 1).holders[0]?.asked?.why).toContain(why);
    world.pass(MINUTE - 2);
    expect(world.held("a/1")).toEqual(["1"]);
    const events = world.pass(1);
    expect(world.held("a/1")).toEqual(["2"]);
    const ended = events.find(({ event }) => event === "grantEnded");
    expect(ended).toMatchObject({ end: { reason: "broken", blame: { by: "the cluster" } } });
    const granted = events.find(({ event }) => event === "granted");
    if (held.kind !== "granted" || granted?.event !== "granted") throw new Error("no grant");
    expect(granted.grant.token).toBeGreaterThan(held.grant.token);
    expect(nextDeadlineMs(world.machine.state)).toBe(Number.POSITIVE_INFINITY);
  });

  test("the right for a moment stays", () => {
    const world = enforced();
    world.as(world.user("ana"), acquire("a/1", "1"));
    const before = inspectLock(world.machine.state, "a/1", 1).holders;
    world.change(permit("a/", "read"));
    world.pass(MINUTE / 2);
    world.change(permit("a/", "lock"));
    world.pass(2 * MINUTE);
    // Nor is it asked for any more.
    expect(inspectLock(world.machine.state, "a/1", 1).holders).toEqual(before);
  });

  test("one right ends it after a minute, whatever its roles are given meanwhile", () => {
    const world = enforced();
    world.change({ kind: "role.add", role: "q" });
    world.change({ kind: "user.grant", user: "ana", role: "q" });
    world.as(world.user("ana"), acquire("a/1", "1"));
    world.change(permit("a/", "read"));
    for (const prefix of ["b/", "c/", "d/"]) {
      world.pass(MINUTE / 3);
      world.change({ ...permit(prefix, "read"), role: "q" } as AccessChange);
    }
    expect(world.held("a/1")).toEqual([]);
  });

  test("one right keeps the locks that need another", () => {
    const world = enforced();
    world.change(permit("b/", "lock"));
    const ana = world.user("ana");
    world.as(ana, { kind: "lease.grant", lease: "1", ttlMs: 10_000 });
    for (const name of ["a/1", "b/1"])
      world.as(ana, { kind: "lock.acquire", name, lease: "1", wait: true });
    world.change(permit("a/", "read"));
    world.pass(MINUTE);
    expect([world.held("a/1"), world.held("b/1")]).toEqual([[], ["1"]]);
    expect(world.machine.state.leases.get("1")).toBeDefined();
  });

  test("one of several locks that were taken at once loses them all, and is asked once", () => {
    const world = enforced();
    world.change(permit("b/", "lock"));
    const names = ["b/1", "a/1"];
    world.as(world.user("ana"), { ...acquire("b/1", "1"), names } as Command);
    world.change(permit("a/", "read"));
    const asked = world.pass(1).filter(({ event }) => event === "yieldAsked");
    expect(asked.length).toBe(1);
    world.pass(MINUTE);
    expect(names.map(name => world.held(name))).toEqual([[], []]);
  });

  test("it while rights are not enforced stays, until they are for a minute", () => {
    const world = enforced();
    world.as(world.user("ana"), acquire("a/1", "1"));
    world.change({ kind: "auth.configure", mode: "off" });
    world.change({ kind: "user.remove", user: "ana" });
    world.pass(2 * MINUTE);
    expect(world.held("a/1")).toEqual(["1"]);
    world.change({ kind: "auth.configure", mode: "on" });
    world.pass(MINUTE);
    expect(world.held("a/1")).toEqual([]);
  });
});

test("a wait ends at once, also where it keeps others from another lock", () => {
  const world = enforced();
  world.change(permit("b/", "lock"));
  const ana = world.user("ana");
  world.as(ROOT, acquire("a/1", "1"));
  world.as(ana, { ...acquire("b/1", "2"), names: ["b/1", "a/1"] } as Command);
  world.as(ROOT, acquire("b/1", "3"));
  expect(world.held("b/1")).toEqual([]);
  world.change(permit("a/", "read"));
  world.pass(1);
  expect(world.held("b/1")).toEqual(["3"]);
});

test("a run of a job is abandoned, and others may claim it", () => {
  const world = enforced();
  const claim = (lease: string): Command => ({
    kind: "slot.claim",
    job: "a/job",
    slot: 1,
    lease: { id: lease, ttlMs: 10_000 },
    onAbandon: "reclaim",
  });
  expect(world.as(world.user("ana"), claim("1")).kind).toBe("granted");
  world.change({ kind: "user.remove", user: "ana" });
  world.pass(MINUTE);
  expect(world.as(ROOT, claim("2")).kind).toBe("granted");
});

test("a claimed item returns to its queue, and that is no failed attempt", () => {
  const world = enforced();
  const claim = (lease: string): Command => ({
    kind: "queue.claim",
    name: "q",
    lease: { id: lease, ttlMs: 10_000 },
    limit: 1,
    asksAgain: false,
  });
  world.as(ROOT, { kind: "queue.push", name: "q", items: [{ value: "x" }] });
  expect(world.as(world.user("ana"), claim("1"))).toMatchObject({ count: 1 });
  world.change(permit("q/", "read"));
  world.pass(MINUTE - 1);
  expect(claimableItems(world.machine.state, "q")).toBe(0);
  expect(world.as(world.user("ana"), claim("3"))).toMatchObject({ code: "PERMISSION_DENIED" });
  world.pass(1);
  expect(world.machine.state.leases.get("1")).toBeUndefined();
  const claimed = world.as(ROOT, claim("2"));
  if (claimed.kind !== "claimed") throw new Error("no claim");
  expect(claimedItems(world.machine.state, claimed)).toMatchObject([{ attempt: 1 }]);
});

test("a claimed item can still be finished", () => {
  const world = enforced();
  const ana = world.user("ana");
  world.as(ROOT, { kind: "queue.push", name: "q", items: [{ value: "x" }] });
  const lease = { id: "1", ttlMs: 10_000 };
  const claim = { kind: "queue.claim", name: "q", lease, limit: 1, asksAgain: false } as const;
  const claimed = world.as(ana, claim);
  if (claimed.kind !== "claimed") throw new Error("no claim");
  world.change(permit("q/", "read"));
  const { token } = claimed;
  const ack = { kind: "queue.ack", name: "q", token, puts: [] } as const;
  expect(world.as(ana, ack).kind).toBe("itemAcked");
  expect(world.as(ana, ack)).toMatchObject({ code: "PERMISSION_DENIED" });
});

test("more than one entry may do is done by the next ones", () => {
  const world = enforced();
  const ana = world.user("ana");
  const names = Array.from({ length: 1_500 }, (_, i) => `a/${i}`);
  world.apply(...names.map((name, i) => ({ caller: ana, command: acquire(name, `${i + 1}`) })));
  world.change({ kind: "user.remove", user: "ana" });
  world.pass(MINUTE - 1);
  world.nowMs += 1;
  world.apply();
  expect(listLocks(world.machine.state, "a/", "", 2_000).queues.length).toBeGreaterThan(500);
  const again = new World();
  again.machine = restored(world.machine, 1_000);
  again.nowMs = world.nowMs;
  for (const one of [world, again]) one.pass(0);
  expect(listLocks(world.machine.state, "a/", "", 2_000).queues).toEqual([]);
  expect(again.machine.hash()).toBe(world.machine.hash());
});

test("a lease with more locks than one entry may end is ended by several", () => {
  const world = enforced();
  const ana = world.user("ana");
  world.as(ana, { kind: "lease.grant", lease: "1", ttlMs: 10_000 });
  const names = Array.from({ length: 2_000 }, (_, i) => `a/${i}`);
  const lock = (name: string): Command => ({ kind: "lock.acquire", name, lease: "1", wait: true });
  world.apply(...names.map(name => ({ caller: ana, command: lock(name) })));
  world.change({ kind: "user.remove", user: "ana" });
  const works: number[] = [];
  for (const ms of [0, MINUTE]) {
    world.nowMs += ms;
    while (nextDeadlineMs(world.machine.state) <= world.nowMs) {
      world.all.push(...world.apply());
      works.push(world.machine.workOfEntry);
      world.machine = restored(world.machine, 1_000);
    }
  }
  expect(Math.max(...works)).toBeLessThan(21_000);
  // Each was asked once, and has ended.
  expect(world.all.filter(({ event }) => event === "yieldAsked")).toHaveLength(names.length);
  expect(listLocks(world.machine.state, "a/", "", 2_000).queues).toEqual([]);
});

/** Who lacks the right to something that is on its lease, by what can be read of the state. */
function withoutRight({ machine }: World): readonly string[] {
  const { access } = machine;
  const lacks = (lease: string, need: Need, name: string): boolean => {
    const id = machine.state.leases.get(lease)?.user ?? 0;
    const user = access.user(id);
    return id >= 16 && (user === undefined || !access.allows(user, need, `${name}/`, `${name}0`));
  };
  const found: string[] = [];
  for (const { name } of listLocks(machine.state, "", "", 1_000).queues) {
    const { holders, waiters } = inspectLock(machine.state, name, 1_000);
    for (const { key, lease } of [...holders, ...waiters])
      if (lacks(lease, NEED.lock, name)) found.push(key);
  }
  return found;
}

/** The holders of lengthened leases. Each relies on its TTL until it can see a break. */
class Promises {
  static readonly TTL_MS = 2 * MINUTE;
  readonly #world: World;
  readonly #grants = new Map<string, { name: string; untilMs: number }>();

  constructor(world: World) {
    this.#world = world;
  }

  get longestTtlMs(): number {
    return this.#grants.size === 0 ? 0 : Promises.TTL_MS;
  }

  lengthen(name: string, caller: Caller): void {
    const [lease] = this.#world.held(name);
    if (lease === undefined || this.#grants.has(lease)) return;
    const result = this.#world.as(caller, {
      kind: "lease.lengthen",
      lease,
      ttlMs: Promises.TTL_MS,
    });
    if (result.kind !== "refused") this.#grants.set(lease, { name, untilMs: 0 });
  }

  check(): void {
    const { machine, nowMs } = this.#world;
    for (const [lease, grant] of this.#grants) {
      const [holder] = inspectLock(machine.state, grant.name, 1).holders;
      if (holder?.lease !== lease) expect(nowMs).toBeGreaterThanOrEqual(grant.untilMs);
      else if (holder.asked?.breaks !== true) grant.untilMs = nowMs + Promises.TTL_MS;
    }
  }
}

test("whatever changes: after a minute without a loss nobody has what it has no right to", () => {
  const name = fc.constantFrom("a/1", "a/2", "b/1");
  const user = fc.constantFrom("ana", "bo");
  const step = fc.oneof(
    fc.record({ take: name, by: user }),
    fc.record({ lengthen: name, by: user }),
    fc.record({ role: fc.constantFrom("a/", "b/"), may: fc.boolean() }),
    fc.record({ user, has: fc.boolean() }),
    fc.record({ isThere: fc.boolean(), user }),
    fc.record({ mode: fc.constantFrom("on" as const, "off" as const) }),
    fc.record({ ms: fc.constantFrom(10, 20_000, MINUTE) }),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), steps => {
      const world = enforced();
      let leases = 0;
      const promises = new Promises(world);
      for (const one of steps) {
        if ("take" in one) world.as(world.user(one.by), acquire(one.take, `${++leases}`));
        else if ("lengthen" in one) promises.lengthen(one.lengthen, world.user(one.by));
        else if ("role" in one) world.change(permit(one.role, one.may ? "lock" : "read"));
        else if ("has" in one)
          world.change({
            kind: one.has ? "user.grant" : "user.revoke",
            user: one.user,
            role: "r",
          });
        else if ("isThere" in one)
          world.change(
            one.isThere
              ? { kind: "user.add", user: one.user, password: "" }
              : { kind: "user.remove", user: one.user },
          );
        else if ("mode" in one) world.change({ kind: "auth.configure", mode: one.mode });
        else world.pass(one.ms);
        promises.check();
      }
      const again = new World();
      again.machine = restored(world.machine, 61);
      again.nowMs = world.nowMs;
      for (const each of [world, again]) each.pass(MINUTE + promises.longestTtlMs);
      expect(again.machine.hash()).toBe(world.machine.hash());
      if (world.machine.access.mode === "on") expect(withoutRight(world)).toEqual([]);
    }),
    ROUNDS,
  );
});

test("leases and claims that are examined and kept count against the work of the entry", () => {
  const world = enforced();
  const ana = world.user("ana");
  const items = Array.from({ length: 100 }, () => ({ value: "" }));
  world.as(ROOT, { kind: "queue.push", name: "q", items });
  world.as(ana, { kind: "lease.grant", lease: "1", ttlMs: 10_000 });
  world.as(ana, { kind: "queue.claim", name: "q", lease: "1", limit: 100, asksAgain: false });
  world.change(permit("a/", "read"));
  world.pass(1);
  world.nowMs += MINUTE;
  world.apply();
  expect(viewWorkQueue(world.machine.state, "q").counts.claimed).toBe(100);
  expect(world.machine.workOfEntry).toBeGreaterThan(100);
});
