/** Inside a namespace, a program gets the results that it would get with a cluster of its own. */
import { OPERATION_NAMES } from "holdfast-protocol";
import { OPERATIONS } from "holdfast-protocol/schemas";
import { expect, test } from "vitest";
import { compileWalk } from "../../../src/api/namespace/walk.js";
import { Cluster } from "../../replica/cluster.js";
import { Caller, type Message, run } from "./programs.js";

const SEEDS = Array.from({ length: Number(process.env["SEEDS"] ?? 8) }, (_, n) => n + 1);
const STEPS = 400;
/** Some names repeat the namespace, need quotes, or look like an option once they are relative. */
const NAMES = ["x", "x/y", "a/b/x", "it's é", "-y"];
const program = (seed: number) => ({ seed, names: NAMES, steps: STEPS });

/** The `version` of a result is a hash of its full names. */
const isOpaque = (field: string, value: unknown): boolean =>
  field === "version" && typeof value === "string";

function shown([_welcome, ...messages]: Message[], isHidden = isOpaque): string[] {
  const replace = (field: string, value: Message): unknown => {
    // A lease has no name, so a namespace lists it only while it is in use there.
    if (field === "leases") return value.filter(({ keyCount }: Message) => keyCount !== 0);
    // Mutes have no specified order.
    if (field === "mutes")
      return value.toSorted((a: Message, b: Message) =>
        a.name + a.kind < b.name + b.kind ? -1 : 1,
      );
    return isHidden(field, value) ? undefined : value;
  };
  return messages.map(message => JSON.stringify(message, replace));
}

test("a program gets the same responses and events with and without a namespace", () => {
  const succeeded = new Set<string>();
  for (const seed of SEEDS) {
    const [root, inside] = ["", "a/b"].map(namespace => {
      const s = new Cluster();
      const caller = new Caller(s, namespace, { client: "00112233445566aa" });
      for (const op of run(s, caller, program(seed))) succeeded.add(op);
      return shown(caller.messages);
    });
    expect(inside, `seed ${seed}`).toEqual(root);
  }
  const withNames = OPERATION_NAMES.filter(name => {
    const { params, result, needsRoot } = OPERATIONS[name] as Message;
    return needsRoot === undefined && (compileWalk(params) ?? compileWalk(result)) !== null;
  });
  expect(withNames.filter(name => !succeeded.has(name))).toEqual([]);
});

/** Revisions, tokens and the IDs of items are counted for the whole cluster. */
const isShared = (field: string, value: unknown): boolean =>
  isOpaque(field, value) || /revision$|token$|^id$|^ids$|Id$|Ms$/i.test(field);
const withoutNumbers = (messages: Message[]): string[] =>
  shown(messages, isShared)
    // These events follow timers of the whole node.
    .filter(text => !/"changes":\[\]|"event":"position"/.test(text))
    .map(text => text.replace(/\d{20}|(?<=revision|token|item|claim) \d+| \d+(?=")/gi, "N"));

/** Returns everything that the root can list, except below `prefix`. */
function outside(s: Cluster, prefix: string): unknown {
  const root = new Caller(s, "");
  const lists = [
    root.call("kv.range").ok.records,
    root.call("lock.list").ok.locks,
    root.call("job.list").ok.jobs,
    root.call("slot.jobs").ok.jobs,
    root.call("queue.list").ok.queues,
    root.call("sequence.list").ok.sequences,
    root.call("partition.list").ok.sets,
    root.call("diagnosis.mutes").ok.mutes,
    root.call("diagnosis.expectations", { kind: "lock" }).ok.expectations,
    root.call("diagnosis.expectations", { kind: "queue" }).ok.expectations,
  ];
  const objects = lists.flat().filter(one => !(one.key ?? one.name ?? one.job).startsWith(prefix));
  expect(objects.length).toBeGreaterThan(20);
  return JSON.stringify(objects, (field, value) => (field.endsWith("Ms") ? undefined : value));
}

test.each([
  ["a", ["", "ab", "a0", "a.b"]],
  ["a/b", ["", "a", "ab", "a/bc"]],
])("a program in %s neither sees nor changes the names of %j", (namespace, neighbours) => {
  for (const seed of SEEDS.slice(0, SEEDS.length / 2)) {
    const [alone, beside] = [[], neighbours].map(others => {
      const s = new Cluster();
      others.forEach((other, at) => {
        run(s, new Caller(s, other), { seed: 100 * seed + at, names: ["x", "y"], steps: 90 });
      });
      s.loop.advance(60_000 - s.loop.monotonicMs());
      const before = others.length > 0 ? outside(s, `${namespace}/`) : null;
      s.loop.advance(70_000 - s.loop.monotonicMs());
      const caller = new Caller(s, namespace);
      run(s, caller, program(seed));
      const messages = withoutNumbers(caller.messages);
      if (before !== null) expect(outside(s, `${namespace}/`), `seed ${seed}`).toEqual(before);
      return messages;
    });
    expect(beside, `seed ${seed}`).toEqual(alone);
  }
});

test("a program leaves the lock, the run and the partitions with the namespace's own name", () => {
  for (const seed of SEEDS.slice(0, SEEDS.length / 2)) {
    const s = new Cluster();
    const root = new Caller(s, "");
    const { lease } = root.call("lease.grant", { ttlMs: 86_400_000 }).ok;
    root.call("partition.join", { name: "a/b", count: 2, lease });
    root.call("slot.claim", { job: "a/b", slot: 5, lease });
    for (const name of ["a/b", "a/b/0", "a/b/1"]) root.call("lock.acquire", { name, lease });
    const { records } = root.call("kv.range").ok;
    const keys: string[] = records.map(({ key }: Message) => key);
    const locks = keys.map(key => key.slice(0, key.lastIndexOf("/")));
    const held = (): string =>
      JSON.stringify(
        locks.map(name => root.call("lock.inspect", { name }).ok),
        (field, value) =>
          /Ms$|^revision$|^ignored$|^relatedKeys$/.test(field) ? undefined : value,
      );
    const before = held();
    const relative = [...keys, ...locks].map(name => name.slice("a/b/".length)).filter(Boolean);
    run(s, new Caller(s, "a/b"), { seed, names: ["x", ...relative], steps: STEPS });
    expect(keys).toHaveLength(4);
    expect(held(), `seed ${seed}`).toEqual(before);
    expect(keys.map(key => root.call("kv.get", { key }).ok)).toEqual(records);
  }
});
