/** Pushes items, singly or in batches. */
import { callOptions, checkOptions, invalid } from "../arguments.js";
import type { ClientContext } from "../context.js";
import { checkedGuard } from "../kv/kv.js";
import { listOf } from "../protocol/parse.js";
import type { Fields } from "../request/call.js";
import type {
  PushAllOptions,
  PushCallOptions,
  Pushed,
  PushOptions,
  QueueCodec,
} from "./queue-types.js";

const SHARED_OPTIONS = ["group", "delayMs", "at", "dedupeMs", "dedupeMode", "maxDelayMs", "labels"];
const PUSH_OPTIONS = callOptions(...SHARED_OPTIONS, "dedupeKey", "heldBy");
const PUSH_ALL_OPTIONS = callOptions(...SHARED_OPTIONS, "heldBy");
const PUSHED_ITEM = new Set([...SHARED_OPTIONS, "dedupeKey", "value"]);

export class QueuePushes<T> {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #codec: QueueCodec<T>;

  constructor(context: ClientContext, name: string, codec: QueueCodec<T>) {
    this.#context = context;
    this.#name = name;
    this.#codec = codec;
  }

  async one(value: T, options: PushOptions & PushCallOptions): Promise<Pushed> {
    checkOptions(options, PUSH_OPTIONS);
    return this.#send(this.#itemOf(value, options, {}), options, pushedOf);
  }

  async all(
    given: readonly (PushOptions & { readonly value: T })[],
    options: PushAllOptions,
  ): Promise<readonly Pushed[]> {
    checkOptions(options, PUSH_ALL_OPTIONS);
    for (const item of given) checkOptions(item, PUSHED_ITEM);
    if (given.length === 0) return [];
    const items = given.map(item => this.#itemOf(item.value, item, options));
    return this.#send({ items }, options, ok => listOf(ok.items, "items").map(pushedOf));
  }

  #send<R>(what: Fields, options: PushCallOptions, decode: (ok: Fields) => R): Promise<R> {
    const push = { name: this.#name, ...what };
    const { heldBy } = options;
    if (heldBy === undefined) return this.#context.request("queue.push", push, options, decode);
    const txn = { success: [{ push }], heldBy: checkedGuard(heldBy) };
    return this.#context.requestAs(heldBy, "kv.txn", txn, options, ok =>
      decode(listOf(ok.results, "results")[0]?.push as Fields),
    );
  }

  #itemOf(value: T, own: PushOptions, shared: PushAllOptions): Fields {
    const { group = shared.group, labels = shared.labels, dedupeKey } = own;
    const dedupeMode = own.dedupeMode ?? shared.dedupeMode ?? undefined;
    const { dedupeMs = dedupeKey === undefined ? undefined : shared.dedupeMs } = own;
    // `delayMs` and `at` exclude each other, so an item that has either one overrides both.
    const { delayMs, at } = own.delayMs === undefined && own.at === undefined ? shared : own;
    if (own.labels && shared.labels) this.#warnOfDroppedLabels(own.labels, shared.labels);
    if (group === "") this.#warnOfEmpty("group", "ordered");
    if (dedupeMode !== undefined && !dedupeKey)
      throw invalid("dedupeKey", "a non-empty string if dedupeMode is given");
    if (dedupeKey === "") this.#warnOfEmpty("dedupeKey", "deduplicated");
    const atMs = at === undefined ? undefined : msOfTime(at);
    const item = { value: this.#codec.encode(value), group, delayMs, atMs, dedupeKey, dedupeMs };
    const { maxDelayMs = dedupeMode === "latest" ? shared.maxDelayMs : undefined } = own;
    if ((dedupeMode ?? maxDelayMs) !== undefined)
      return { ...item, labels, dedupeMode, maxDelayMs };
    return labels === undefined ? item : { ...item, labels };
  }

  #warnOfDroppedLabels(own: object, shared: object): void {
    const dropped = Object.keys(shared).find(label => !Object.hasOwn(own, label));
    if (dropped === undefined) return;
    this.#context.log.once(
      "dropped labels",
      `an item of queue ${this.#name} does not get the batch's label ${dropped}, ` +
        "because its own labels replace the batch's labels; repeat the label in the item",
    );
  }

  #warnOfEmpty(option: string, effect: string): void {
    this.#context.log.once(
      `empty ${option}`,
      `an item of queue ${this.#name} has an empty ${option}, so it is not ${effect}; ` +
        "omit the option if that is intended",
    );
  }
}

/** Rounds up, so that an item is never early. */
function msOfTime(at: Date | number): number {
  const ms = typeof at === "object" ? at?.getTime?.() : at;
  if (!Number.isFinite(ms)) throw invalid("at", "a valid Date, or milliseconds since 1970");
  return Math.ceil(ms);
}

const pushedOf = (ok: Fields): Pushed => ({ id: Number(ok.id), duplicate: ok.duplicate === true });
