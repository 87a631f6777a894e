/** Random commands about work queues and sequences. */
import type { Command } from "../../../src/state/index.js";
import type { Recipes } from "./lock-commands.js";
import { pushedItems } from "./steps.js";
import type { Subjects } from "./subjects.js";

type QueueCommand = Extract<Command, { readonly kind: `queue.${string}` | `sequence.${string}` }>;

export function queueCommands(of: Subjects): Recipes<QueueCommand> {
  const { dice } = of;
  const claimed = () => {
    const { queue: name, token } = of.claim();
    return { name, token };
  };
  return {
    "queue.push": [5, () => ({ kind: "queue.push", name: of.name(), items: pushedItems(of) })],
    "queue.claim": [
      6,
      () => ({
        kind: "queue.claim",
        name: of.name(),
        lease: of.anyLease(),
        limit: 1 + dice.below(3),
        asksAgain: dice.in(2),
        ...dice.maybe(5, () => ({ owner: of.value() })),
      }),
    ],
    "queue.extend": [2, () => ({ kind: "queue.extend", ...claimed() })],
    "queue.ack": [
      4,
      () => ({
        kind: "queue.ack",
        ...claimed(),
        puts: dice.some(1, () => ({ key: of.key(), value: of.value() })),
      }),
    ],
    "queue.nack": [
      4,
      () => ({
        kind: "queue.nack",
        ...claimed(),
        outcome: dice.one("retry", "return", "dead"),
        ...dice.maybe(2, () => ({ delayMs: dice.one(0, 5_000) })),
        error: dice.one("", "e"),
      }),
    ],
    "queue.configure": [
      2,
      () => ({
        kind: "queue.configure",
        name: of.name(),
        settings: {
          ...dice.maybe(2, () => ({ maxAttempts: dice.one(0, 1, 3) })),
          ...dice.maybe(2, () => ({ maxRunMs: dice.one(0, 9_000) })),
          ...dice.maybe(5, () => ({ paused: dice.in(2) })),
          ...dice.maybe(3, () => ({ blockOnDead: dice.in(2) })),
          ...dice.maybe(3, () => ({ maxClaimed: dice.one(0, 1, 2) })),
          ...dice.maybe(5, () => ({ maxItems: dice.one(3, 100) })),
          ...dice.maybe(3, () => ({ retryMs: dice.one(0, 1_000, 4_000) })),
          ...dice.maybe(5, () => ({ retryMaxMs: dice.one(0, 2_000) })),
        },
        ...dice.maybe(5, () => ({ settings: { paused: true }, by: "ana", why: of.value() })),
      }),
    ],
    "queue.requeue": [
      2,
      () => {
        const name = of.name();
        return { kind: "queue.requeue", name, ids: of.items(name) };
      },
    ],
    "queue.purge": [
      1,
      () => {
        const name = of.name();
        return { kind: "queue.purge", name, ids: of.items(name), onlyDead: dice.in(2) };
      },
    ],
    "sequence.next": [
      2,
      () => ({
        kind: "sequence.next",
        name: of.name(),
        count: 1 + dice.below(3),
        ...dice.maybe(2, () => ({ count: 1, item: of.claim() })),
      }),
    ],
    "sequence.set": [
      1,
      () => ({ kind: "sequence.set", name: of.name(), next: 1 + dice.below(12) }),
    ],
    "sequence.drop": [
      1,
      () => ({ kind: "sequence.drop", name: of.name(), next: 1 + dice.below(12) }),
    ],
  };
}
