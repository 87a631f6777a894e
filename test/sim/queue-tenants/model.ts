/**
 * Checks the queue with tenants. The model follows the commands and events of the log, and reads
 * from the state only which items exist, and which of them a claim has received.
 *
 * - No claim or push exceeds a tenant's current limits, and no push is rejected within them.
 * - Levels and tenants take turns (`turns.ts`), and dedupe keys name their items (`keys.ts`).
 * - An item vanishes only if it has been dead for `keepDeadMs`, and does not block its group.
 * - While a tenant is eligible, no claim is empty, and the waiting workers have been notified.
 * - A claim takes only the first item of a group, even if the group spans several tenants.
 *
 * A tenant is eligible if it has a ready item and none of its own limits can hold it back.
 */
import type {
  Command,
  CommandResult,
  PushedItem,
  PushedResult,
  QueueItem,
} from "../../../src/state/index.js";
import { sometimes } from "../coverage.js";
import type { Fail } from "../truth.js";
import { Backlog, type Failure, type Known, LABEL, NAME, shown } from "./backlog.js";
import { Keys } from "./keys.js";
import { Rules } from "./rules.js";
import { type Offers, Turns } from "./turns.js";

export interface Answer {
  readonly command: Command;
  readonly result: CommandResult;
  /** Whether the result may be the stored response to an earlier copy of the request. */
  readonly again: boolean;
  readonly claimed: readonly Pick<QueueItem, "id" | "value" | "token" | "lease">[];
}

/** Whether the command concerns the queue with tenants. */
export function isForTenants(command: Command | null): command is Command {
  if (command?.kind === "kv.txn")
    return command.success.some(step => step.op === "ack" && step.name === NAME);
  return command !== null && "name" in command && command.name === NAME;
}

const tenantsOf = (items: readonly Known[]): string[] => [...new Set(items.map(one => one.tenant))];

export class TenantModel {
  readonly backlog = new Backlog();
  readonly rules = new Rules();
  readonly keys: Keys;
  readonly #turns: Turns;
  readonly #fail: Fail;
  /** The change in each tenant's number of items that the current command has caused. */
  readonly #growth = new Map<string, number>();
  #lastId = 0;
  #lastToken = 0;
  /** Whether workers were notified since the last moment at which nothing could be claimed. */
  #isAnnounced = true;

  constructor(fail: Fail) {
    this.#fail = fail;
    this.keys = new Keys(this.backlog, fail);
    this.#turns = new Turns(fail);
  }

  get lastId(): number {
    return this.#lastId;
  }

  /** The number of items that are neither done nor dead. */
  get left(): number {
    return this.backlog.all.filter(({ state }) => state !== "dead").length;
  }

  answered(nowMs: number, answer: Answer): void {
    this.#advance(nowMs);
    this.#growth.clear();
    // An empty claim is retried with the same identity, so only the token shows a new claim.
    for (const one of answer.claimed) if (one.token > this.#lastToken) this.#claimed(one);
    if (!answer.again) this.#executed(answer);
    this.#checkSizes();
    const offers = this.#offers;
    this.#turns.look(offers, this.rules.isOn);
    if (!this.#hasFreeSlot || offers.possible.length === 0) this.#isAnnounced = false;
  }

  leaseEnded(nowMs: number, lease: string): void {
    this.#advance(nowMs);
    for (const item of this.backlog.claimed)
      if (item.lease === lease) this.#failed(item, { outcome: "retry" });
  }

  #failed(item: Known, failure: Failure): void {
    if (this.keys.isOutdated(item)) this.#remove(item, "deleted");
    else this.backlog.fail(item, failure, this.rules.returnDelaysTenant);
    this.keys.failed(item);
  }

  announced(): void {
    this.#isAnnounced = true;
  }

  /** A claim was executed, and the queue had no claimable item. */
  foundNothing(nowMs: number): void {
    this.#advance(nowMs);
    this.#isAnnounced = false;
    const [tenant] = this.#eligible;
    if (tenant !== undefined && this.#hasFreeSlot)
      this.#fail(`a claim found nothing, although tenant ${shown(tenant)} is eligible`);
  }

  /** Call it after each entry, except during the quiet time after a restore. */
  entryOver(nowMs: number): void {
    if (this.#isAnnounced) return;
    this.#advance(nowMs);
    const [tenant] = this.#eligible;
    if (tenant !== undefined && this.#hasFreeSlot)
      this.#fail(`no worker was woken, although tenant ${shown(tenant)} is eligible`, "liveness");
  }

  /** Checks for lost and expired items. `exists` looks an item up in the state. */
  compare(nowMs: number, exists: (id: number) => boolean): void {
    this.#advance(nowMs);
    const { all, blocking, settings } = this.backlog;
    for (const item of all.filter(({ id }) => !exists(id))) {
      const { id, state, diedMs } = item;
      if (state !== "dead") this.#fail(`item ${id} has vanished while it was ${state}`);
      if (blocking.includes(item)) this.#fail(`item ${id} expired while it blocked its group`);
      if (nowMs - diedMs < (settings.keepDeadMs ?? Number.POSITIVE_INFINITY))
        this.#fail(`item ${id} expired early, ${nowMs - diedMs} ms after its death`);
      this.#remove(item, "finished");
    }
  }

  #advance(nowMs: number): void {
    if (nowMs === this.backlog.nowMs) return;
    this.backlog.advance(nowMs);
    this.rules.advance(nowMs);
    this.keys.advance(nowMs);
  }

  #executed({ command, result }: Answer): void {
    const { backlog, rules } = this;
    if (result.kind === "refused") {
      if (command.kind === "queue.push" && "tenant" in result.details)
        this.#rejected(String(result.details.tenant), command.items);
    } else if (command.kind === "queue.push" && result.kind === "pushed") {
      this.#pushed(command.items, result);
    } else if (command.kind === "kv.txn" && result.kind === "txn") {
      command.success.forEach((step, at) => {
        const own = result.results[at];
        if (step.op === "ack") this.#remove(this.#claimOf(step.token), "finished");
        if (step.op === "push" && own?.kind === "pushed") this.#pushed(step.items, own);
      });
    } else if (result.kind === "queueConfigured") {
      backlog.settings = result.settings;
    } else if (command.kind === "queue.configureTenants") {
      if (rules.isOn === (command.off === true) && this.left > 0)
        sometimes(`tenants were turned ${rules.isOn ? "off" : "on"} with a backlog`);
      rules.configure(command);
    } else if (command.kind === "queue.limitTenant") {
      rules.limit(command);
    } else {
      this.#changedItems(command, result);
    }
  }

  #changedItems(command: Command, result: CommandResult): void {
    const { backlog, keys } = this;
    if (command.kind === "queue.cancel" && result.kind === "itemCancelled")
      for (const item of keys.checkCancel(command, result)) this.#remove(item, "deleted");
    if (command.kind === "queue.dropKeys") keys.dropAll();
    if (command.kind === "queue.ack") this.#remove(this.#claimOf(command.token), "finished");
    if (command.kind === "queue.nack") this.#failed(this.#claimOf(command.token), command);
    if (command.kind !== "queue.purge" && command.kind !== "queue.requeue") return;
    for (const item of command.ids.flatMap(id => backlog.get(id) ?? [])) {
      if (command.kind === "queue.purge") {
        if (item.state === "dead" || !command.onlyDead) this.#remove(item, "deleted");
      } else if (item.state !== "dead" || keys.requeue(item)) backlog.requeue(item);
      else sometimes("a requeue skipped an item");
    }
  }

  #claimOf(token: number): Known {
    const item = this.backlog.claimed.find(one => one.token === token);
    return item ?? this.#fail(`claim ${token} was settled after it had ended`);
  }

  #pushed(items: readonly PushedItem[], { ids, duplicates }: PushedResult): void {
    const { backlog, keys, rules } = this;
    items.forEach((pushed, at) => {
      const [id, isDuplicate] = [ids[at] ?? 0, duplicates.includes(at)];
      keys.checkPush(pushed, isDuplicate ? id : undefined, rules.isOn);
      if (isDuplicate) return;
      if (id <= this.#lastId) this.#fail(`item ${id} was pushed after item ${this.#lastId}`);
      this.#lastId = id;

      const replaced = keys.replacedBy(pushed);
      const item = backlog.push(id, pushed, rules.isOn, keys.supersededBy(pushed));
      keys.take(item, pushed);
      if (replaced !== undefined) this.#remove(replaced, "deleted");
      this.#grow(item, 1);
    });
  }

  #remove(item: Known, why: "finished" | "deleted"): void {
    this.keys.note(item, why, this.rules.isOn);
    this.backlog.remove(item);
    this.#grow(item, -1);
  }

  #grow({ tenant }: Known, by: number): void {
    this.#growth.set(tenant, (this.#growth.get(tenant) ?? 0) + by);
  }

  /** A tenant may be above a limit that was lowered, but must not grow then. */
  #checkSizes(): void {
    for (const [tenant, growth] of this.#growth) {
      const { maxItems } = this.rules.of(tenant);
      if (growth > 0 && maxItems > 0 && this.backlog.of(tenant).length > maxItems)
        this.#fail(`a push exceeds the maxItems of tenant ${tenant}, which is ${maxItems}`);
    }
  }

  #rejected(tenant: string, items: readonly PushedItem[]): void {
    const { maxItems } = this.rules.of(tenant);
    // An item of a batch can change the key of a later item, so only the first item is predicted.
    const needsRoom = (item: PushedItem, at: number): boolean =>
      at > 0 ||
      (this.keys.originalOf(item) === undefined && this.keys.replacedBy(item)?.tenant !== tenant);
    const added = items.filter(needsRoom).filter(({ labels }) => labels?.[LABEL] === tenant).length;
    if (maxItems === 0 || added === 0 || this.backlog.of(tenant).length + added <= maxItems)
      this.#fail(`a push was rejected, although tenant ${tenant} has room`);
    sometimes("a full tenant rejected a push");
  }

  #claimed({ id, value, token, lease }: Answer["claimed"][number]): void {
    const { backlog } = this;
    const item = backlog.get(id);
    if (item?.state !== "waiting")
      this.#fail(`item ${id} was claimed, and is ${item?.state ?? "not in the queue"}`);
    if (value !== item.value) this.#fail(`item ${id} was claimed with another value`);
    const blocker = backlog.blockerOf(item);
    if (blocker !== undefined)
      this.#fail(
        `item ${id} was claimed before item ${blocker.id} of its group or key had finished`,
      );
    const hold = this.#holdOf(item.tenant);
    if (hold !== null) this.#fail(`item ${id} was claimed despite ${hold} of its tenant`);
    if (!this.#hasFreeSlot) this.#fail(`item ${id} was claimed despite maxClaimed of its queue`);
    const offers = this.#offers;
    this.#turns.claimed(item, offers);
    this.#cover(item, offers);
    this.#lastToken = token;
    backlog.claim(item, token, lease);
    this.rules.claimed(item.tenant);
    this.keys.note(item, "claimed");
    this.#turns.look(this.#offers, this.rules.isOn);
  }

  #cover({ tenant, group }: Known, { ready }: Offers): void {
    for (const other of tenantsOf(ready)) {
      const hold = this.#holdOf(other);
      if (hold !== null) sometimes(`a claim skipped a tenant for ${hold}`);
    }
    const isShared = (one: Known): boolean => one.group === group && one.tenant !== tenant;
    if (group !== "" && this.backlog.all.some(isShared)) sometimes("a group spanned tenants");
  }

  get #offers(): Offers {
    const ready = this.backlog.all.filter(item => this.backlog.isReady(item));
    const free = tenantsOf(ready).filter(tenant => this.#holdOf(tenant) === null);
    const belowRate = free.filter(tenant => !this.rules.mayBeAtRate(tenant));
    const of = (tenants: string[]) => ready.filter(({ tenant }) => tenants.includes(tenant));
    return { ready, possible: of(free), eligible: of(belowRate) };
  }

  get #eligible(): string[] {
    return tenantsOf(this.#offers.eligible);
  }

  get #hasFreeSlot(): boolean {
    const { settings, claimed } = this.backlog;
    return settings.maxClaimed === 0 || claimed.length < settings.maxClaimed;
  }

  /** Returns the limit that forbids a claim for the tenant, or null. */
  #holdOf(tenant: string): "the pause" | "a returned item" | "the rate" | "maxClaimed" | null {
    const { rules } = this;
    const items = this.backlog.of(tenant);
    if (rules.paused.has(tenant)) return "the pause";
    if (rules.returnDelaysTenant && items.some(item => item.delaysTenant)) return "a returned item";
    if (rules.isAtRate(tenant)) return "the rate";
    const { maxClaimed } = rules.of(tenant);
    const claimed = items.filter(({ state }) => state === "claimed").length;
    return maxClaimed > 0 && claimed >= maxClaimed ? "maxClaimed" : null;
  }
}
