/**
 * The replica calls the hooks of its parts from hand-written lists, because the order matters. A
 * part that is missing from a list still compiles, so this test looks for hooks that never run.
 */
/// <reference types="vite/types/importMeta.d.ts" />
import { afterEach, expect, test, vi } from "vitest";
import { ReplicaCore } from "../../../src/replica/kernel/core.js";
import { Cluster } from "../cluster.js";

const HOOKS = [
  ...["tick", "nextDueMs", "isIdle", "flush", "turnEnded"],
  ...["restored", "leadershipChanged", "begin", "end", "stop", "stopped"],
];

/** These classes are not parts of the replica, although they have a method with such a name. */
const NOT_PARTS = ["WatchStream"];

const MODULES = import.meta.glob<object>("../../../src/replica/**/*.ts", { eager: true });

/** Observes the hooks of every class that a file of `src/replica` exports. */
function observeHooks() {
  const exported = new Set(Object.values(MODULES).flatMap(module => Object.values(module)));
  const classes: { name: string; prototype: object }[] = [...exported].filter(
    one => typeof one === "function" && one.prototype && !NOT_PARTS.includes(one.name),
  );
  return classes.flatMap(({ name: owner, prototype }) =>
    HOOKS.filter(name => Object.hasOwn(prototype, name)).map(name => {
      const isGetter = Object.getOwnPropertyDescriptor(prototype, name)?.get !== undefined;
      const spy = isGetter
        ? vi.spyOn(prototype as Record<string, number>, name, "get")
        : vi.spyOn(prototype as Record<string, () => void>, name);
      return { owner, prototype, name, receivers: (): unknown[] => spy.mock.contexts };
    }),
  );
}

afterEach(() => vi.restoreAllMocks());

test("every hook of every part is called during the life of a cluster", () => {
  const hooks = observeHooks();
  const propose = vi.spyOn(ReplicaCore.prototype, "propose");
  const s = new Cluster(3, { snapshotAfterBytes: 1, tickMs: 500 });
  s.result(s.client(1).call("kv.put", { key: "k", value: "v" }));
  // The history of findings is transferred only after the first minute.
  s.loop.advance(62_000);
  s.log(1).host.idleUntilMs?.();
  s.logs.elect(s.log(2));
  s.loop.advance(100);
  s.log(1).jump(s.log(2));
  s.loop.advance(100);
  for (const replica of s.replicas) replica.prepareStop(() => replica.stop(() => {}));
  s.loop.advance(100);

  expect(new Set(hooks.map(({ name }) => name))).toEqual(new Set(HOOKS));
  // Several fields of the core can have the same class, so each field is checked separately.
  const fields = Object.entries(propose.mock.contexts[0] as ReplicaCore);
  const missing = hooks.flatMap(({ owner, prototype, name, receivers }) => {
    if (receivers().length === 0) return [`${owner}.${name}`];
    return fields
      .filter(([, part]) => Object.prototype.isPrototypeOf.call(prototype, part))
      .filter(([, part]) => !receivers().includes(part))
      .map(([field]) => `core.${field}.${name}`);
  });
  expect(missing).toEqual([]);
});
