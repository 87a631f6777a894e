/**
 * Checks the queue with tenants. The model follows the commands and events of the log, and reads
 * from the state only which items a claim has received.
 *
 * - No claim or push exceeds a tenant's current limits, and no push is rejected within them.
 * - Between two claims of one tenant, every tenant that was eligible throughout receives a claim.
 * - While a tenant is eligible, no claim is empty, and the waiting workers have been notified.
 * - A claim takes only the first item of a group, even if the group spans several tenants.
 *
 * A tenant is eligible if it has a ready item and none of its own limits can hold it back.
 */
import type { Command, CommandResult, PushedItem, QueueItem } from "../../../src/state/index.js";
import { sometimes } from "../coverage.js";
import type { Fail } from "../truth.js";
import { Backlog, type Known, LABEL, NAME, SHARED } from "./backlog.js";
import { Rules } from "./rules.js";

export interface Answer {
  readonly command: Command;
  readonly result: CommandResult;
  /** Whether the result may be the stored response to an earlier copy of the request. */
  readonly again: boolean;
  readonly claimed: readonly Pick<QueueItem, "id" | "token" | "lease">[];
}

/** Whether the command concerns the queue with tenants. */
export function isForTenants(command: Command | null): command is Command {
  if (command?.kind === "kv.txn")
    return command.success.some(step => step.op === "ack" && step.name === NAME);
  return command !== null && "name" in command && command.name === NAME;
}

const shown = (tenant: string): string => (tenant === SHARED ? "(shared)" : tenant);

export class TenantModel {
  readonly backlog = new Backlog();
  readonly rules = new Rules();
  readonly #fail: Fail;
  /** For each eligible tenant, the tenants that have received a claim while it has waited. */
  readonly #passedBy = new Map<string, Set<string>>();
  /** The change in each tenant's number of items that the current command has caused. */
  readonly #growth = new Map<string, number>();
  #lastId = 0;
  #lastToken = 0;
  /** Whether workers were notified since the last moment at which nothing could be claimed. */
  #isAnnounced = true;

  constructor(fail: Fail) {
    this.#fail = fail;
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
    this.#forgetIneligible();
    if (!this.#hasFreeSlot || this.#ready.every(tenant => this.#holdOf(tenant) !== null))
      this.#isAnnounced = false;
  }

  leaseEnded(nowMs: number, lease: string): void {
    this.#advance(nowMs);
    for (const item of this.backlog.claimed)
      if (item.lease === lease) this.backlog.fail(item, { outcome: "retry" }, false);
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

  #advance(nowMs: number): void {
    if (nowMs === this.backlog.nowMs) return;
    this.backlog.advance(nowMs);
    this.rules.advance(nowMs);
  }

  #executed({ command, result }: Answer): void {
    const { backlog, rules } = this;
    if (result.kind === "refused") {
      if (command.kind === "queue.push" && "tenant" in result.details)
        this.#rejected(String(result.details.tenant), command.items);
    } else if (command.kind === "queue.push" && result.kind === "pushed") {
      this.#pushed(command.items, result.ids);
    } else if (command.kind === "kv.txn" && result.kind === "txn") {
      command.success.forEach((step, at) => {
        const own = result.results[at];
        if (step.op === "ack") this.#remove(this.#claimOf(step.token));
        if (step.op === "push" && own?.kind === "pushed") this.#pushed(step.items, own.ids);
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
      this.#changedItems(command);
    }
  }

  #changedItems(command: Command): void {
    const { backlog, rules } = this;
    if (command.kind === "queue.ack") this.#remove(this.#claimOf(command.token));
    if (command.kind === "queue.nack")
      backlog.fail(this.#claimOf(command.token), command, rules.returnDelaysTenant);
    if (command.kind !== "queue.purge" && command.kind !== "queue.requeue") return;
    for (const item of command.ids.flatMap(id => backlog.get(id) ?? [])) {
      if (command.kind === "queue.purge") this.#remove(item);
      else backlog.requeue(item);
    }
  }

  #claimOf(token: number): Known {
    const item = this.backlog.claimed.find(one => one.token === token);
    return item ?? this.#fail(`claim ${token} was settled after it had ended`);
  }

  #pushed(items: readonly PushedItem[], ids: readonly number[]): void {
    items.forEach((item, at) => {
      const id = ids[at] ?? 0;
      if (id <= this.#lastId) this.#fail(`item ${id} was pushed after item ${this.#lastId}`);
      this.#lastId = id;
      this.#grow(this.backlog.push(id, item, this.rules.isOn), 1);
    });
  }

  #remove(item: Known): void {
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
    const added = items.filter(({ labels }) => labels?.[LABEL] === tenant).length;
    if (maxItems === 0 || this.backlog.of(tenant).length + added <= maxItems)
      this.#fail(`a push was rejected, although tenant ${tenant} has room`);
    sometimes("a full tenant rejected a push");
  }

  #claimed({ id, token, lease }: Answer["claimed"][number]): void {
    const { backlog } = this;
    const item = backlog.get(id);
    if (item?.state !== "waiting")
      this.#fail(`item ${id} was claimed, and is ${item?.state ?? "not in the queue"}`);
    const blocker = backlog.blockerOf(item);
    if (blocker !== undefined)
      this.#fail(`item ${id} was claimed before item ${blocker.id} of its group had finished`);
    const hold = this.#holdOf(item.tenant);
    if (hold !== null) this.#fail(`item ${id} was claimed despite ${hold} of its tenant`);
    if (!this.#hasFreeSlot) this.#fail(`item ${id} was claimed despite maxClaimed of its queue`);
    this.#takeTurn(item.tenant);
    this.#cover(item);
    this.#lastToken = token;
    backlog.claim(item, token, lease);
    this.rules.claimed(item.tenant);
    this.#forgetIneligible();
  }

  #takeTurn(tenant: string): void {
    this.#passedBy.delete(tenant);
    for (const other of this.#eligible) {
      if (other === tenant) continue;
      const passedBy = this.#passedBy.get(other) ?? new Set();
      if (passedBy.has(tenant))
        this.#fail(`tenant ${shown(tenant)} had two turns while tenant ${shown(other)} waited`);
      this.#passedBy.set(other, passedBy.add(tenant));
      sometimes("a tenant waited for its turn");
    }
  }

  #cover({ tenant, group }: Known): void {
    for (const other of this.#ready) {
      const hold = this.#holdOf(other);
      if (hold !== null) sometimes(`a claim skipped a tenant for ${hold}`);
    }
    const isShared = (one: Known): boolean => one.group === group && one.tenant !== tenant;
    if (group !== "" && this.backlog.all.some(isShared)) sometimes("a group spanned tenants");
  }

  #forgetIneligible(): void {
    const eligible = this.#eligible;
    for (const tenant of this.#passedBy.keys())
      if (!eligible.includes(tenant)) this.#passedBy.delete(tenant);
  }

  /** The tenants that have a ready item. */
  get #ready(): string[] {
    const ready = this.backlog.all.filter(item => this.backlog.isReady(item));
    return [...new Set(ready.map(({ tenant }) => tenant))];
  }

  get #eligible(): string[] {
    return this.#ready.filter(one => this.#holdOf(one) === null && !this.rules.mayBeAtRate(one));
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
