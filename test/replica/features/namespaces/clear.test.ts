import { describe, expect, test } from "vitest";
import {
  BASE_ENTRY_FORMAT,
  ENTRY_FORMAT,
  noCounts,
  surveyNamespace,
} from "../../../../src/state/index.js";
import { ADMIN_TOKEN, type Asked, Client } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";
import { RestoredCluster, restoredFrom, saved } from "../recovery/restored-cluster.js";
import { FILLED, IDLE, INSIDE, SLOT, TTL_MS, World } from "./world.js";

const FORCE = { force: true };
const times = <T>(length: number, one: (n: number) => T): T[] =>
  Array.from({ length }, (_, n) => one(n));

function failureOf(w: World, asked: Asked<"namespace.clear" | "namespace.inspect">) {
  w.code(asked);
  return asked.outcome?.ok === false ? asked.outcome.failure : null;
}

const addSequences = (w: World, count: number, prefix = "a/s"): unknown =>
  w.results(...times(count, n => w.own.call("sequence.next", { name: `${prefix}${1e4 + n}` })));

/** Returns the cursor after a first page, which has passed the check and deleted only some jobs. */
function begin(w: World): { cursor: string } {
  w.results(...times(101, n => w.own.call("job.define", { job: `a/${n}`, cron: "0 3 29 2 *" })));
  return { cursor: w.result(w.page()).cursor! };
}

describe.each([BASE_ENTRY_FORMAT, ENTRY_FORMAT])("in log entry format %i", format => {
  test.each([{}, FORCE])("clearing with %o deletes every kind, and nothing outside", params => {
    writeFormat(format);
    const w = new World();
    for (const prefix of ["a", "a0", "a.", "ab/", "b/a/"]) w.fill(prefix);
    w.do("diagnosis.mute", { kind: "member", name: "a/m", forMs: TTL_MS, why: "w" });
    const before = w.tables();
    const firstRun = w.fill("a/");
    expect(w.state.entryFormat).toBe(format);
    expect(w.inspect()).toEqual({ namespace: "a", counts: FILLED, inUse: IDLE });

    expect(w.clear(params)).toEqual(FILLED);
    expect(w.tables()).toEqual(before);
    expect(w.inspect().counts).toEqual(noCounts());
    expect(w.fill("a/")).toEqual(firstRun);
  });

  test("objects with the namespace's own name are not counted, do not block, and stay", () => {
    writeFormat(format);
    const w = new World();
    const lease = w.lease();
    w.grant("a");
    w.do("kv.put", { key: `a/${lease}`, value: "", lease });
    w.do("slot.claim", { job: "a", slot: SLOT, lease });
    w.do("partition.join", { name: "a", count: 2, lease });
    w.do("lock.configure", { name: "a/1", lockDelayMs: 5 });
    w.do("diagnosis.expect", { kind: "lock", name: "a/1", holdMs: 5 });
    w.do("diagnosis.mute", { kind: "lock", name: "a/1", forMs: TTL_MS, why: "w" });
    w.grant("a/1", lease);
    w.do("kv.put", { key: "outside", value: "", lease });
    w.loop.advance(10_000);
    const before = w.tables();
    expect(w.inspect()).toMatchObject({ counts: noCounts(), inUse: IDLE });

    w.do("kv.put", { key: "a/0", value: "", lease });
    expect(w.clear()).toEqual({ ...noCounts(), keys: 1 });
    for (const name of ["a/2", "a/01"]) w.grant(name, lease);
    expect(w.clear(FORCE)).toEqual({ ...noCounts(), locks: 2 });
    expect(w.tables()).toEqual(before);
  });
});

/** Each function starts a use of the namespace. */
const USES: Record<keyof typeof IDLE, (w: World, lease: string) => unknown> = {
  locks: (w, lease) => w.grant("a/z", lease),
  runs: (w, lease) => {
    w.do("job.define", { job: "a/z", cron: "0 3 29 2 *" });
    w.do("job.run", { job: "a/z" });
    w.do("job.claim", { job: "a/z", lease, waitMs: 5_000 });
  },
  claims: (w, lease) => {
    w.do("queue.push", { name: "a/z", value: "v" });
    w.do("queue.claim", { name: "a/z", lease });
  },
  workers: (w, lease) => w.do("partition.join", { name: "a/z", count: 2, lease }),
};

describe.each(Object.entries(USES))("with %s in use", (kind, use) => {
  const inUse = { ...IDLE, [kind]: 1 };

  test("only force deletes anything", () => {
    const w = new World();
    const empty = w.tables();
    w.fill("a/");
    use(w, w.lease());
    const [before, { counts }] = [w.tables(), w.inspect()];
    expect(failureOf(w, w.page())).toMatchObject({ code: "NAMESPACE_IN_USE", details: inUse });
    expect(w.tables()).toEqual(before);
    expect(w.clear(FORCE)).toEqual(counts);
    expect(w.tables()).toEqual(empty);
  });

  test("a use that began after the first page continues", () => {
    const w = new World();
    const rest = begin(w);
    use(w, w.lease());
    for (const params of [rest, { cursor: "0.0.0." }])
      expect(() => w.clear(params)).toThrow("NAMESPACE_IN_USE");
    expect(w.inspect()).toMatchObject({ inUse, counts: { jobs: inUse.runs } });
  });
});

test.each([
  ["a claim", (w: World) => w.own.call("queue.claim", { name: "a/q", ttlMs: TTL_MS }), "claims"],
  ["a lock", (w: World) => w.own.call("lock.acquire", { name: "a/l", ttlMs: TTL_MS }), "locks"],
] as const)("%s that the node has not applied yet survives the deletion", (_, use, kind) => {
  const w = new World(2);
  if (kind === "claims") w.do("queue.push", { name: "a/q", value: "v" });
  else for (const key of ["a/k", "a/m"]) w.do("kv.put", { key, value: "" });
  const { connection } = w.client(2);
  const call = connection.call.bind(connection);
  // The use enters the log between the node's decision and its command.
  connection.call = (operation, params, context, done) => {
    if (operation === "queue.purge" || operation === "kv.delete") {
      use(w);
      w.loop.after(5, () => call(operation, params, context, done));
      return { cancel() {} };
    }
    return call(operation, params, context, done);
  };
  connection.call("namespace.clear", {}, INSIDE, () => {});
  w.loop.advance(100);
  expect(w.inspect()).toMatchObject({ inUse: { ...IDLE, [kind]: 1 }, counts: { keys: 0 } });
});

test("force grants no lock to a waiter", () => {
  const w = new World();
  for (const name of ["a/1", "a/long", "a/x"]) w.grant(name);
  w.wait("a/x", "a/y");
  const waiters = [
    ...times(300, () => w.wait("a/long")),
    ...[["a/1", "a/2"], ["a/2", "a/3"], ["a/3"], ["a/1"], ["a/y"]].map(names => w.wait(...names)),
  ];
  expect(w.clear(FORCE)).toEqual({ ...noCounts(), locks: 6 });
  expect(new Set(waiters.map(one => w.code(one)))).toEqual(new Set(["NOT_HELD"]));
  expect(w.state.kv.size).toBe(0);
});

describe.each([
  ["a multi-lock", (w: World) => w.do("lock.acquire", { names: ["a/z", "b"], ttlMs: TTL_MS })],
  [
    "a private lease",
    (w: World) => {
      const { lease } = w.do("lock.acquire", { name: "a/z", ttlMs: TTL_MS });
      w.do("kv.put", { key: "b/k", value: "", lease });
    },
  ],
])("%s that reaches outside", (_, tie) => {
  test("stops even a forced deletion before it begins", () => {
    const w = new World();
    w.fill("a/");
    tie(w);
    const before = w.tables();
    expect(failureOf(w, w.page(FORCE))?.message).toContain("lock z could also end");
    expect(w.tables()).toEqual(before);
  });

  test("stops a later page", () => {
    const w = new World();
    const rest = begin(w);
    tie(w);
    expect(() => w.clear({ ...rest, ...FORCE })).toThrow("lock z could also end");
    expect(w.state.kv.size).toBe(2);
  });
});

describe("pages", () => {
  test("a command deletes at most 1,000 keys or items, and a page has at most 100 commands", () => {
    const w = new World();
    for (let at = 0; at < 20; at++) {
      const keys = times(125, n => `a/\xff${at}/${n}`);
      w.do("kv.txn", { success: keys.map(key => ({ put: { key } })) });
      w.do("queue.push", { name: "a/q", items: keys.map(value => ({ value })) });
    }
    const lease = w.lease();
    for (let at = 0; at < 11; at++) {
      const items = times(100, n => ({ value: "v", dedupeKey: `${at}/${n}`, dedupeMs: TTL_MS }));
      w.do("queue.push", { name: "a/done", items });
      const claimed = w.do("queue.claim", { name: "a/done", lease, limit: 100 }).items;
      w.do("kv.txn", { success: claimed.map(({ token }) => ({ ack: { name: "a/done", token } })) });
    }
    addSequences(w, 150);
    const before = w.commandsCommitted().length;
    const commands = () => w.commandsCommitted().slice(before).flat();
    const deleted = w.clear({}, () => expect(commands()).toHaveLength(100));
    expect(deleted).toEqual({ ...noCounts(), keys: 2500, items: 2500, queues: 2, sequences: 150 });
    const kinds = ["kv.delete", "queue.purgeWaiting", "queue.dropKeys"];
    expect(kinds.map(kind => commands().filter(one => one === kind).length)).toEqual([3, 3, 2]);
  });

  test("the pass ends although a program creates the objects again", () => {
    const w = new World();
    addSequences(w, 250);
    expect(w.clear({}, () => addSequences(w, 250)).sequences).toBe(250);
  });

  test("the pass fails if a program stays ahead of it", () => {
    const w = new World();
    let round = 100;
    const add = () => addSequences(w, 101, `a/${round++}`);
    add();
    expect(() => w.clear({}, add)).toThrow("faster than they are deleted");
  });

  test("the pass fails if a sequence never rests", () => {
    const w = new World();
    const draw = () => w.client().call("sequence.next", { name: "a/n" });
    w.result(draw());
    const { connection } = w.own;
    const call = connection.call.bind(connection);
    connection.call = (operation, ...rest) => {
      if (operation === "sequence.drop") draw();
      return call(operation, ...rest);
    };
    expect(() => w.clear(FORCE)).toThrow("keeps allocating numbers of sequence n");
  });

  test("no cursor reaches outside", () => {
    const w = new World();
    for (const prefix of ["", "a0", "b/"]) w.fill(prefix);
    const before = w.tables();
    w.fill("a/");
    for (const stage of times(14, n => n))
      for (const name of ["", "2e2e2f622f", "ff"])
        w.clear({ ...FORCE, cursor: `${stage}.99.${Number.MAX_SAFE_INTEGER - 99}.${name}` });
    expect(w.tables()).toEqual(before);
    for (const cursor of ["b/", "14.0.0.", "0.0.0.f", `0.0.${"9".repeat(20)}.`])
      expect(failureOf(w, w.page({ cursor }))?.details).toEqual({ parameter: "cursor" });
  });

  test.each(["cancels", "disconnects", "aborts"])(
    "nothing more is proposed once the caller %s",
    how => {
      const w = new World();
      addSequences(w, 50);
      const left = () => w.state.sequences.records.size;
      const memory = { kept: 0, keep: () => memory.kept++, drop: () => memory.kept-- };
      const account = { isGone: false };
      const source = { account: account as never, address: "10.0.0.1", connection: {} };
      const asked = w.own.call("namespace.clear", {}, { ...INSIDE, memory, source });
      w.loop.runUntil(() => left() < 50, 1_000);
      const atMost = 50 - left() + 1;
      if (how === "cancels") asked.call.cancel();
      else if (how === "aborts") account.isGone = true;
      else w.own.connection.close(true);
      w.loop.advance(1_000);
      expect(50 - left()).toBeLessThanOrEqual(atMost);
      expect(left()).toBeGreaterThan(0);
      expect(memory.kept).toBe(0);
      if (how === "cancels") expect(w.result(asked).deleted.sequences).toBe(50 - left());
    },
  );
});

test("counting yields to other work", () => {
  const w = new World();
  const lease = w.lease();
  w.results(...times(1_000, n => w.own.call("lock.acquire", { name: `a/${n}`, lease })));
  w.results(...times(1_000, n => w.own.call("queue.push", { name: `a/${n}`, value: "" })));
  expect([...surveyNamespace(w.state, "a/", 0, () => true)]).toHaveLength(6);
});

test("a full state can be cleared", () => {
  const w = new World(1, {}, { maxStateBytes: 400_000 });
  const empty = w.tables();
  w.fill("a/");
  for (const use of Object.values(USES)) use(w, w.lease());
  let n = 0;
  for (const value of ["v".repeat(10_000), ""])
    while (w.code(w.own.call("kv.put", { key: `a/${n++}`, value })) === "ok");
  w.clear(FORCE);
  expect(w.tables()).toEqual(empty);
});

test("a namespace can be cleared in the quiet time after a restore, while sequences are held", () => {
  const old = new World();
  old.fill("a/");
  for (const use of Object.values(USES)) use(old, old.lease());
  const file = saved(old.machines[0]!.snapshot(), old.loop.wallMs());
  const restored = restoredFrom(file, { quietMs: TTL_MS, holdsSequences: true });
  const s = new RestoredCluster(restored, file.wallMs, [0]).elect();
  const client = new Client(s.replicas[0]!);
  expect(s.code(client.call("namespace.clear", {}, INSIDE))).toBe("NAMESPACE_IN_USE");
  expect(s.result(client.call("namespace.clear", FORCE, INSIDE)).cursor).toBeUndefined();
  expect(s.result(client.call("namespace.inspect", {}, INSIDE)).counts).toEqual(noCounts());
  expect(s.machines[0]!.state.isQuiet).toBe(true);
});

test.each(["namespace.inspect", "namespace.clear"] as const)("%s needs a namespace", operation => {
  const w = new World();
  expect(failureOf(w, w.own.call(operation, {}))?.details).toEqual({ parameter: "namespace" });
});

describe("with access control", () => {
  type Verbs = ("read" | "write" | "lock" | "configure")[];

  function asUser(prefix: string, verbs: Verbs, prepare: (w: World) => unknown): World {
    const w = new World();
    w.own = w.known({ token: ADMIN_TOKEN });
    prepare(w);
    w.do("role.add", { role: "ana" });
    w.do("role.grant", { role: "ana", prefix, verbs });
    for (const user of ["root", "ana"]) {
      w.do("user.add", { user });
      w.do("user.grant", { user, role: user });
    }
    const [, ana] = ["root", "ana"].map(user => w.do("token.create", { user }).token);
    w.do("auth.configure", { mode: "on" });
    w.own = w.known({ token: ana! });
    return w;
  }
  const fill = (w: World) => w.fill("a/");

  test.each<[string, Verbs]>([
    ["a/q", ["read", "write"]],
    ["a/", ["lock", "configure"]],
  ])("a user of %s with %j learns no counts", (prefix, verbs) => {
    const w = asUser(prefix, verbs, fill);
    for (const operation of ["namespace.inspect", "namespace.clear"] as const)
      expect(failureOf(w, w.own.call(operation, {}, INSIDE))).toMatchObject({
        code: "PERMISSION_DENIED",
        details: { prefix: "a/" },
      });
  });

  test("settings need the permission configure, without which nothing is deleted", () => {
    const w = asUser("a/", ["write"], fill);
    expect(failureOf(w, w.page())?.details).toMatchObject({ verb: "configure", prefix: "a/" });
    expect(w.inspect().counts).toEqual(FILLED);
    expect(asUser("a/", ["write", "configure"], fill).clear()).toEqual(FILLED);
  });

  test("the audit log names the user, the prefix and the deleted objects", () => {
    const w = asUser("a/", ["write"], one => one.do("queue.push", { name: "a/q", value: "v" }));
    w.clear(FORCE);
    const caller = w.own.connection.caller;
    expect(w.audit.slice(-2)).toEqual([
      { operation: "queue.purge", caller, subject: { name: "a/q" }, result: "done" },
      { operation: "namespace.clear", caller, subject: { ...FORCE, prefix: "a/" }, result: "done" },
    ]);
  });
});
