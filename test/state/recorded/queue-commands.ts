/** Random commands on two queues and two sequences. Each log emphasizes other features. */
import {
  type Command,
  listLeases,
  listQueueItems,
  nextInSequence,
  type PushedItem,
  type QueueSettings,
  SINCE,
  type TenantLimits,
  type TxnStep,
} from "../../../src/state/index.js";
import type { Dice } from "../random/dice.js";
import type { LogWriter } from "./log-writer.js";

export interface QueueMix {
  readonly tenants: boolean;
  /** Frequent crashes isolate items. */
  readonly crashes: boolean;
  /** Adds sequences, dedupe keys and restores. */
  readonly sequences: boolean;
  /** Adds keys with a mode, cancelling, priorities and the expiry of dead items. */
  readonly keys: boolean;
}

type Weighted = readonly [weight: number, make: () => Command];

export class QueueCommands {
  constructor(
    readonly log: LogWriter,
    readonly dice: Dice,
    readonly mix: QueueMix,
  ) {}

  next(): Command {
    const { dice, log, mix } = this;
    const lease = dice.one("1", "1", "1", "2");
    const live = listLeases(log.state, "", 9).leases.map(({ lease }) => lease.id);
    if (!live.includes(lease)) return { kind: "lease.grant", lease, ttlMs: 5_000 };

    const name = dice.in(5) ? "r" : "q";
    const all: Weighted[] = [
      ...this.#work(name, lease),
      ...this.#administration(name),
      ...(mix.tenants && log.format >= SINCE.tenants ? this.#tenants(name) : []),
      ...(mix.sequences ? this.#sequences(name) : []),
      ...(this.#hasKeys ? this.#keys(name) : []),
      [mix.crashes ? 30 : 4, () => ({ kind: "lease.revoke", lease: dice.one(lease, ...live) })],
    ];
    return dice.one(...all.flatMap(([weight, make]) => Array<typeof make>(weight).fill(make)))();
  }

  get #hasKeys(): boolean {
    return this.mix.keys && this.log.format >= SINCE.itemKeys;
  }

  #items(name: string) {
    return listQueueItems(this.log.state, name, 0, 100).items;
  }

  #token(name: string): number {
    const claimed = this.#items(name).filter(({ token }) => token > 0);
    return claimed.length > 0 ? this.dice.one(...claimed).token : 1;
  }

  #work(name: string, lease: string): Weighted[] {
    const { dice, mix } = this;
    const token = this.#token(name);
    const share = token === 1 && !dice.in(10) ? 0 : mix.crashes ? 1 : 2;
    const items = () => [this.#item(), ...dice.some(2, () => this.#item())];
    const claim = (): Command => ({
      kind: "queue.claim",
      name,
      lease: dice.in(6) ? { id: dice.one("a", "b", "c"), ttlMs: 5_000 } : lease,
      limit: mix.crashes ? dice.one(2, 10, 10) : dice.one(1, 1, 2, 10),
      asksAgain: false,
    });
    const nack = (): Command => ({
      kind: "queue.nack",
      name,
      token,
      outcome: dice.one("retry", "retry", "return", "return", "dead"),
      ...dice.maybe(2, () => ({ delayMs: dice.one(0, 400, 2_000) })),
      ...dice.maybe(4, () => ({ error: "e" })),
    });
    const step = (): TxnStep =>
      dice.one<TxnStep>(
        { op: "ack", name, token: this.#token(name) },
        { op: "push", name: dice.one(name, "r"), items: [this.#item()] },
        mix.sequences ? { op: "draw", ...this.#draw(name) } : { op: "push", name, items: items() },
      );
    const puts = dice.in(8) ? [{ key: "k", value: "" }] : [];
    return [
      [
        this.#items(name).length < 14 ? 16 : 2,
        () => ({ kind: "queue.push", name, items: items() }),
      ],
      [mix.crashes ? 40 : 26, claim],
      [9 * share, () => ({ kind: "queue.ack", name, token, puts })],
      [9 * share, nack],
      [share, () => ({ kind: "queue.extend", name, token })],
      [2 * share, () => ({ kind: "kv.txn", compare: [], failure: [], success: [step(), step()] })],
    ];
  }

  #item(): PushedItem {
    const { dice, log, mix } = this;
    const labels = {
      ...(mix.tenants && !dice.in(6) && { t: dice.one("a", "b", "c") }),
      ...(mix.keys &&
        !dice.in(4) && { p: dice.in(40) ? "other" : dice.one("high", "High", "low") }),
    };
    return {
      value: "",
      group: dice.one("", "", "g", "h", "i"),
      ...(Object.keys(labels).length > 0 && { labels }),
      ...dice.maybe(6, () => (dice.in(3) ? { atMs: log.wallMs + 400 } : { delayMs: 700 })),
      ...dice.maybe(mix.sequences ? 3 : 15, () => ({
        dedupeKey: dice.one("k", "l"),
        ...dice.one({ dedupeMs: 0 }, { dedupeMs: 1_000 }, { dedupeMs: 5_000 }, {}),
      })),
      ...(this.#hasKeys &&
        dice.maybe(2, () => ({
          // A key that another tenant holds is rejected, so most keys are a tenant's own.
          dedupeKey: dice.in(6) ? "k" : (labels.t ?? dice.one("k", "l")),
          ...this.#mode(),
        }))),
    };
  }

  #mode(): Partial<PushedItem> {
    const { dice, log } = this;
    if (log.format < SINCE.latestValues || dice.in(2))
      return { dedupeMode: dice.one(...(["untilFinished", "replace"] as const)) };
    return { dedupeMode: "latest", ...dice.maybe(3, () => ({ maxDelayMs: dice.one(700, 1_500) })) };
  }

  #keys(name: string): Weighted[] {
    const { dice } = this;
    const cancel = (): Command => ({
      kind: "queue.cancel",
      name,
      dedupeKey: dice.one("k", "l", "a", "b"),
      ...dice.maybe(3, () => ({ includeRunning: true })),
    });
    const settings = {
      priorityLabel: dice.in(6) ? dice.one("", "other") : "p",
      ...dice.maybe(2, () => ({ keepDeadMs: dice.one(0, 600_000, 600_000, 900_000) })),
    };
    return [
      [5, cancel],
      [4, () => ({ kind: "queue.configure", name, settings })],
    ];
  }

  #administration(name: string): Weighted[] {
    const { dice } = this;
    const items = this.#items(name);
    const id = () => (items.length > 0 ? dice.one(...items).id : 1);
    const ids = () => (dice.in(4) ? [] : [id(), id()]);
    const only = dice.one(
      { onlyDead: true },
      { onlyDead: false },
      { onlyDead: false, onlyDelayed: true as const },
    );
    const purgeWaiting = (): Command => ({
      kind: "queue.purgeWaiting",
      name,
      ids: dice.in(2) ? [] : [id(), id()],
      beforeId: dice.in(4) ? id() : 0,
      ...dice.maybe(2, () => ({ includeDelayed: true as const })),
      ...dice.one({}, {}, { group: dice.one("g", "h") }, { tenant: dice.one("a", "b") }),
    });
    return [
      [this.log.format >= SINCE.purgeWaiting ? 3 : 0, purgeWaiting],
      [4, () => ({ kind: "queue.requeue", name, ids: ids() })],
      [4, () => ({ kind: "queue.purge", name, ids: ids(), ...only })],
      [4, () => ({ kind: "queue.configure", name, settings: this.#settings(), ...this.#reason() })],
    ];
  }

  #reason() {
    return this.dice.one({}, {}, { by: "ana" }, { why: "unpaid" });
  }

  #settings(): Partial<QueueSettings> {
    const { dice, mix } = this;
    return {
      maxAttempts: mix.crashes ? dice.one(5, 6, 6, 8) : dice.one(2, 6),
      retryMs: dice.one(0, 0, 100),
      paused: dice.in(12),
      ...dice.one<Partial<QueueSettings>>(
        { blockOnDead: dice.in(2) },
        { blockOnDead: true, retryMaxMs: dice.one(300, 600_000) },
        { maxRunMs: dice.one(0, 1_000, 3_000) },
        { maxClaimed: dice.one(0, 0, 3), maxItems: dice.one(10, 1_000_000) },
        { rateLimit: dice.one(0, 2, 5), rateWindowMs: dice.one(1_000, 3_000) },
      ),
    };
  }

  #tenants(name: string): Weighted[] {
    const { dice } = this;
    const limits: TenantLimits = {
      ...dice.maybe(2, () => ({ maxClaimed: dice.one(0, 0, 1, 2) })),
      ...dice.maybe(4, () => ({ maxItems: dice.one(0, 3, 6) })),
      ...dice.maybe(2, () => ({ rateLimit: dice.one(0, 1, 3) })),
      ...dice.maybe(3, () => ({ rateWindowMs: dice.one(500, 3_000) })),
    };
    const configure = (): Command => ({
      kind: "queue.configureTenants",
      name,
      limits,
      ...(dice.in(6) ? dice.one({}, { label: "u" }) : { label: "t" }),
      ...dice.maybe(2, () => ({ returnDelaysTenant: !dice.in(3) })),
    });
    const limit = (): Command => ({
      kind: "queue.limitTenant",
      name,
      tenant: dice.one("a", "b", "c"),
      limits,
      ...dice.maybe(3, () => ({ clear: true })),
      ...dice.maybe(2, () => ({ paused: dice.in(3), ...this.#reason() })),
    });
    return [
      [5, configure],
      [6, limit],
      [dice.below(2), () => ({ kind: "queue.configureTenants", name, off: true, limits: {} })],
    ];
  }

  #draw(queue: string) {
    const { dice } = this;
    const key = dice.one("k", "l", "m");
    const item = { queue, token: this.#token(queue) };
    return {
      name: dice.one("s", "s", "t"),
      count: dice.one(1, 1, 1, 2),
      ...dice.one({}, { item }, { item }, { key }, { key, keepMs: dice.one(1_000, 5_000) }),
    };
  }

  #sequences(queue: string): Weighted[] {
    const { dice, log } = this;
    const name = dice.one("s", "t");
    const next = dice.in(5)
      ? dice.below(9)
      : nextInSequence(log.state, name) + dice.one(-1, 0, 0, 1);
    const hold = dice.maybe(3, () => ({ holdsSequences: true as const }));
    const release = dice.maybe(2, () => ({ releasesSequences: true as const }));
    const restore = { quietMs: 1_000, keepsSequences: dice.in(2), keepsLeases: true } as const;
    return [
      [24, () => ({ kind: "sequence.next", ...this.#draw(queue) })],
      [6, () => ({ kind: "sequence.set", name, next, ...(dice.in(2) && { afterRestore: true }) })],
      [2, () => ({ kind: "sequence.drop", name, next })],
      [1, () => ({ kind: "sequence.dropKeys", name })],
      [1, () => ({ kind: "queue.dropKeys", name: queue })],
      [dice.below(2), () => ({ kind: "system.restore", ...restore, ...hold })],
      [2, () => ({ kind: "system.recover", ...hold, ...release })],
    ];
  }
}
