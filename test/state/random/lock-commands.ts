/** Random commands about locks, elections and runs. */
import type { Command, CommandOf } from "../../../src/state/index.js";
import { SEMAPHORE, type Subjects } from "./subjects.js";

export type LockCommand = Extract<
  Command,
  { readonly kind: `${"lock" | "election" | "slot"}.${string}` }
>;

export type Recipes<Any extends { readonly kind: string }> = {
  /** How often it comes, and how it is made. */
  readonly [Kind in Any["kind"]]: readonly [number, () => Any & { readonly kind: Kind }];
};

export function lockCommands(of: Subjects, hasGroups: boolean): Recipes<LockCommand> {
  const { dice } = of;
  const wait = () => !dice.in(5);
  const acquire = (): LockCommand & { readonly kind: "lock.acquire" } => ({
    kind: "lock.acquire",
    name: of.name(),
    lease: of.anyLease(),
    wait: wait(),
    ...dice.maybe(3, () => ({ actor: dice.one("t1", "t2", "t3") })),
    ...dice.maybe(5, () => ({ mode: "shared" as const })),
    ...dice.maybe(5, () => ({ value: of.value() })),
    ...of.shown(),
  });
  const permit = (): LockCommand & { readonly kind: "lock.acquire" } => ({
    kind: "lock.acquire",
    name: dice.one(SEMAPHORE, "a"),
    lease: of.anyLease(),
    wait: wait(),
    mode: "permit",
    permits: dice.one(2, 2, 3),
  });
  const several = (): LockCommand & { readonly kind: "lock.acquire" } => {
    const names = [...new Set([of.name(), of.name(), of.name()])];
    return {
      kind: "lock.acquire",
      name: names[0] ?? "",
      names,
      lease: of.anyLease(),
      wait: wait(),
      ...dice.maybe(3, () => ({ actor: dice.one("t1", "t2") })),
    };
  };
  const said = { by: "x", why: "y" };
  return {
    "lock.acquire": [16, () => dice.one(acquire, acquire, hasGroups ? several : acquire, permit)()],
    "lock.cancel": [3, () => ({ kind: "lock.cancel", key: of.request() })],
    "lock.release": [5, () => ({ kind: "lock.release", grant: of.grant() })],
    "lock.handOver": [3, () => ({ kind: "lock.handOver", grant: of.grant(), to: of.request() })],
    "election.proclaim": [
      1,
      () => ({
        kind: "election.proclaim",
        grant: dice.in(3) ? { name: of.name(), lease: of.lease() } : of.grant(),
        value: of.value(),
      }),
    ],
    "lock.configure": [
      2,
      () => ({
        kind: "lock.configure",
        name: of.name(),
        ...dice.maybe(2, () => ({ lockDelayMs: dice.one(0, 3_000, 20_000) })),
        ...dice.maybe(2, () => ({ maxHoldMs: dice.one(0, 10_000) })),
        ...dice.maybe(5, () => ({ permits: dice.one(0, 2, 3) })),
      }),
    ],
    "lock.annotate": [
      1,
      () => ({ kind: "lock.annotate", grant: of.grant(), progress: dice.one("", "half") }),
    ],
    "lock.yield": [
      2,
      () => ({
        kind: "lock.yield",
        grant: dice.one<CommandOf<"lock.yield">["grant"]>(of.grant(), { name: of.name() }),
        graceMs: dice.one(0, 5_000),
        ...dice.maybe(2, () => ({ to: of.request() })),
        ...said,
      }),
    ],
    "lock.break": [
      2,
      () => ({
        kind: "lock.break",
        grant: of.grant(),
        ...dice.maybe(2, () => ({ afterMs: dice.one(0, 5_000) })),
        ...said,
      }),
    ],
    "slot.claim": [
      3,
      () => ({
        kind: "slot.claim",
        job: of.name(),
        slot: 1 + dice.below(4),
        lease: of.anyLease(),
        onAbandon: dice.one("reclaim", "close"),
        ...dice.maybe(5, () => ({ retry: true })),
        ...dice.maybe(8, () => ({ lateMs: 60_000 })),
        ...of.shown(),
      }),
    ],
    "slot.finish": [
      2,
      () => ({
        kind: "slot.finish",
        grant: of.grant(),
        outcome: dice.one("done", "failed", "unused"),
        note: dice.one("", "n"),
      }),
    ],
    "slot.forget": [1, () => ({ kind: "slot.forget", job: of.name() })],
  };
}
