/** Work queues and sequences. */

import {
  CALL_OPTIONS,
  callOptions,
  checkName,
  checkOptions,
  checkText,
  invalid,
} from "../arguments.js";
import type { ClientContext } from "../context.js";
import { declareExpectation } from "../expect.js";
import { textOf } from "../protocol/text.js";
import { handlerOf } from "../session/handler.js";
import { leaseTimes, SessionImpl } from "../session/session.js";
import type { CallOptions } from "../types.js";
import { dropKeys } from "./drop-keys.js";
import { QUEUE_CONTEXT } from "./item-keys.js";
import { jsonCodec, wireCodecOf } from "./json-codec.js";
import { QueueClaims } from "./queue-claims.js";
import { QueueContents } from "./queue-contents.js";
import { QueuePushes } from "./queue-pushes.js";
import { configureTenants, limitTenant, listTenants } from "./queue-tenants.js";
import type {
  ClaimOptions,
  DropKeysOptions,
  GroupsOptions,
  Item,
  ItemFilter,
  ListingOptions,
  NextOptions,
  PurgeOptions,
  PushAllOptions,
  PushCallOptions,
  Pushed,
  PushOptions,
  Queue,
  QueueCodec,
  QueueExpectation,
  QueueGroups,
  QueueInfo,
  QueueSettings,
  Sequence,
  StoredItem,
  WorkOptions,
} from "./queue-types.js";
import { QueueWorker } from "./queue-worker.js";
import type {
  LimitedTenant,
  QueueTenants,
  TenantChange,
  TenantSettings,
  TenantSettingsChange,
  TenantsOff,
  TenantsOptions,
} from "./tenant-types.js";

const QUEUE_OPTIONS = new Set(["codec"]);
const CLAIM_OPTIONS = callOptions("limit", "waitMs");
const NEXT_OPTIONS = callOptions("count", "item", "key", "keepMs");
const WORK_OPTIONS = new Set([
  "concurrency",
  "signal",
  "untilEmpty",
  "maxPauseMs",
  "errorDetails",
  "drainMs",
  "ttlMs",
  "onError",
]);
const WORKER_TTL_MS = 30_000;

export class QueueImpl<T> implements Queue<T> {
  readonly name: string;
  readonly #context: ClientContext;
  readonly #session: SessionImpl;
  readonly #pushes: QueuePushes<T>;
  readonly #claims: QueueClaims<T>;
  readonly #contents: QueueContents;

  constructor(
    context: ClientContext,
    session: SessionImpl,
    name: string,
    options: { readonly codec?: QueueCodec<T> } = {},
  ) {
    checkText("name", name);
    checkOptions(options, QUEUE_OPTIONS);
    this.name = name;
    this.#context = context;
    this.#session = session;
    const codec = options.codec ? wireCodecOf(options.codec) : jsonCodec<T>();
    this.#pushes = new QueuePushes(context, name, codec);
    this.#claims = new QueueClaims(context, name, codec, session);
    this.#contents = new QueueContents(context, name);
  }

  get [QUEUE_CONTEXT](): ClientContext {
    return this.#context;
  }

  push(value: T, options: PushOptions & PushCallOptions = {}): Promise<Pushed> {
    return this.#pushes.one(value, options);
  }

  pushAll(
    items: readonly (PushOptions & { readonly value: T })[],
    options?: PushAllOptions,
  ): Promise<readonly Pushed[]> {
    return this.#pushes.all(items, options ?? {});
  }

  async work(given: (item: Item<T>) => unknown, options: WorkOptions<T> = {}): Promise<void> {
    const fn = handlerOf(this.#context, given);
    checkOptions(options, WORK_OPTIONS);
    const { concurrency = 1, ttlMs = WORKER_TTL_MS, drainMs = 0, maxPauseMs = 0 } = options;
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > 1000)
      throw invalid("concurrency", "an integer from 1 to 1,000");
    if (!(drainMs >= 0)) throw invalid("drainMs", "a non-negative number");
    if (!(maxPauseMs >= 0 && Number.isFinite(maxPauseMs)))
      throw invalid("maxPauseMs", "a finite, non-negative number");
    // The worker's sessions replace a lost lease automatically.
    const times = leaseTimes(ttlMs, undefined);
    const newSession = (): SessionImpl => new SessionImpl(this.#context, times, true);
    await new QueueWorker(this.#context, this.#claims, newSession, fn, { ...options, ttlMs }).run();
  }

  async claim(options: ClaimOptions = {}): Promise<readonly Item<T>[]> {
    checkOptions(options, CLAIM_OPTIONS);
    const { limit = 1, waitMs = Number.POSITIVE_INFINITY } = options;
    if (!(waitMs >= 0)) throw invalid("waitMs", "a non-negative number");
    return (await this.#claims.claim(this.#session, limit, waitMs, options)).items;
  }

  async inspect(options?: CallOptions): Promise<QueueInfo> {
    checkOptions(options, CALL_OPTIONS);
    const { name } = this;
    return this.#context.request("queue.inspect", { name }, options, ok => ({
      ...(ok as unknown as QueueInfo),
      name: textOf(ok.name),
    }));
  }

  groups(options?: GroupsOptions): Promise<QueueGroups> {
    return this.#contents.groups(options);
  }

  items(options?: ListingOptions): AsyncIterable<StoredItem> {
    return this.#contents.items(options);
  }

  async configure(settings: Partial<QueueSettings>, options?: CallOptions): Promise<QueueSettings> {
    checkOptions(options, CALL_OPTIONS);
    const params = { ...settings, name: this.name };
    return this.#context.request(
      "queue.configure",
      params,
      options,
      ok => ok.settings as QueueSettings,
    );
  }

  configureTenants(
    settings: TenantSettingsChange | TenantsOff,
    options?: CallOptions,
  ): Promise<TenantSettings | undefined> {
    return configureTenants(this.#context, this.name, settings, options);
  }

  limitTenant(
    tenant: string,
    settings: TenantChange,
    options?: CallOptions,
  ): Promise<LimitedTenant> {
    return limitTenant(this.#context, this.name, tenant, settings, options);
  }

  tenants(options?: TenantsOptions): Promise<QueueTenants> {
    return listTenants(this.#context, this.name, options);
  }

  expect(normal: QueueExpectation, options?: CallOptions): Promise<void> {
    return declareExpectation(this.#context, "queue", [this.name], normal, options);
  }

  requeue(which?: readonly number[] | "dead", options?: ItemFilter): Promise<number> {
    return this.#contents.requeue(which, options);
  }

  purge(
    which: readonly number[] | "dead" | "waiting" | "all",
    options?: PurgeOptions,
  ): Promise<number> {
    return this.#contents.purge(which, options);
  }

  dropKeys(options?: DropKeysOptions): Promise<number> {
    return dropKeys(this.#context, "queue.dropkeys", this.name, options);
  }
}

export class SequenceImpl implements Sequence {
  readonly name: string;
  readonly #context: ClientContext;

  constructor(context: ClientContext, name: string) {
    checkText("name", name);
    this.name = name;
    this.#context = context;
  }

  async next(options: NextOptions = {}): Promise<number> {
    checkOptions(options, NEXT_OPTIONS);
    const { count, item, key, keepMs } = options;
    // Without its key or item, every retry would receive a new number.
    checkName(options, "key");
    if ("item" in options && !item) throw invalid("item", "a claimed item, or omitted");
    // UTF-8 encodes every unpaired surrogate alike, so different keys would share a number.
    if (/\p{Surrogate}/u.test(key ?? "")) throw invalid("key", "valid Unicode");
    const owner = item === undefined ? {} : { item: { queue: item.queue, token: item.token } };
    const params = { name: this.name, count, key, keepMs, ...owner };
    return this.#context.requestAs(item, "sequence.next", params, options, ok => Number(ok.first));
  }

  async get(options?: CallOptions): Promise<number> {
    checkOptions(options, CALL_OPTIONS);
    const { name } = this;
    return this.#context.request("sequence.get", { name }, options, ok => Number(ok.nextNumber));
  }

  async set(next: number, options?: CallOptions): Promise<void> {
    checkOptions(options, CALL_OPTIONS);
    const params = { name: this.name, nextNumber: next };
    return this.#context.request("sequence.set", params, options, () => undefined);
  }

  async drop(next: number, options?: CallOptions): Promise<void> {
    checkOptions(options, CALL_OPTIONS);
    const params = { name: this.name, nextNumber: next };
    return this.#context.request("sequence.drop", params, options, () => undefined);
  }

  dropKeys(options?: DropKeysOptions): Promise<number> {
    return dropKeys(this.#context, "sequence.dropkeys", this.name, options);
  }
}
