/**
 * An independent model of locks, fed with the effects of the log's entries: the order of each
 * queue, who may hold together and under which token, which lock is in its lock delay and until
 * when, and which deadlines have passed. It shares no code with the state: everything is found by
 * linear search, since queues are short here.
 */
import type {
  Change,
  Command,
  CommandOf,
  CommandResult,
  Grant,
  RequestEnd,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";
import { deadlockedThreads, type LockRequest } from "./deadlocks.js";
import type { LeaseModel } from "./lease-model.js";

/** The machine's event when a waiting request was requeued. */
interface Move {
  readonly name: string;
  readonly key: string;
  readonly newKey: string;
  readonly newToken: number;
}

interface Entry extends LockRequest {
  readonly key: string;
  readonly lease: string;
  readonly actor: string;
  /** The token of its grant; 0 while it waits. */
  token: number;
  /** Its lease has expired: it holds nothing, but its lock delay keeps its place. */
  inLockDelay: boolean;
  /**
   * Cluster times: the grant does not end by itself before the first, and has ended by the second.
   */
  fromMs: number;
  byMs: number;
  /** From then on it is broken. */
  breaksMs: number;
}

interface LockQueue {
  readonly name: string;
  readonly entries: Entry[];
  /** Of exclusive grants, and of the first shared grant of a group. */
  lastToken: number;
}

interface Rule {
  readonly permits: number;
  readonly lockDelayMs: number;
  readonly maxHoldMs: number;
}

const NO_RULE: Rule = { permits: 0, lockDelayMs: 0, maxHoldMs: 0 };
const NEVER = Number.POSITIVE_INFINITY;

/** The entry that is being applied. */
export interface Applied {
  /** The command that causes the events; null: none that can be decoded. */
  readonly command: Command | null;
  readonly clusterTimeMs: number;
}

export class LockModel {
  readonly #leases: LeaseModel;
  readonly #applied: () => Applied;
  readonly #fail: (what: string) => never;
  readonly #queues = new Map<string, LockQueue>();
  readonly #byKey = new Map<string, Entry>();
  readonly #rules = new Map<string, Rule>();
  /** Requests that have left, until their end is reported. */
  readonly #leaving = new Map<string, Entry>();
  /** Queues that the entry being applied has changed. */
  readonly #touched = new Set<LockQueue>();
  /** The former keys of requeued requests. */
  readonly #movedTo = new Map<string, string>();
  /** Of the present command: requests that it requeued, and those it granted a permit. */
  #passed: Entry[] = [];
  #permitted: Entry[] = [];
  /** Broken before their deadline: a command must have caused it. */
  #brokenEarly: string[] = [];
  /** A request was queued that may be part of a deadlock. */
  #mayCircle = false;

  constructor(applied: () => Applied, leases: LeaseModel, fail: (what: string) => never) {
    this.#leases = leases;
    this.#applied = applied;
    this.#fail = fail;
  }

  // Events of the log.

  /** A change of a key that is a request, or was one. */
  wrote({ key, record, prev }: Change): void {
    const entry = record?.request ?? null;
    const gone = prev?.request ?? null;
    if (record !== null && entry !== null && prev === null) {
      const { extra, mode, actor, name } = entry;
      const { permits } = extra;
      // The first entry of a request lists them all, the others name the first.
      const [first = ""] = extra.multiLockKeys;
      const group = first === key ? extra.multiLockKeys : (this.#byKey.get(first)?.group ?? []);
      if (group.length < extra.multiLockKeys.length) this.#fail(`${key} comes before ${first}`);
      const { createRevision: revision, lease } = record;
      const standing = { key, name, revision, lease, actor, mode, permits, group };
      this.#entered({ ...standing, thread: threadOf(lease, actor, revision), ...NO_GRANT });
    } else if (record === null && gone !== null) {
      this.#left(key, prev?.lease ?? "");
    } else if (record !== null && prev !== null && prev.lease !== "" && record.lease === "") {
      if (entry !== null) this.#lockDelayBegan(key);
    }
  }

  #entered(one: Entry): void {
    const queue = this.#queue(one.name);
    const last = queue.entries.at(-1);
    if (last !== undefined && last.revision >= one.revision)
      this.#fail(`${one.key} is queued behind ${last.key}, which is newer`);
    if (last !== undefined && (last.mode === "permit") !== (one.mode === "permit"))
      this.#fail(`${one.key} (${one.mode}) is queued behind a request of mode ${last.mode}`);
    if (this.#byKey.has(one.key)) this.#fail(`${one.key} is queued twice`);
    queue.entries.push(one);
    this.#byKey.set(one.key, one);
    if (one.actor !== "" || one.group.length > 0) this.#mayCircle = true;
    if (queue.entries.length === 5) sometimes("long queue");
  }

  #left(key: string, lease: string): void {
    const one = this.#byKey.get(key);
    if (one === undefined) this.#fail(`${key} left a queue that it was not in`);
    const { entries } = this.#queue(one.name);
    entries.splice(entries.indexOf(one), 1);
    this.#byKey.delete(key);
    if (lease !== "") this.#leaving.set(key, one);
    else this.#lockDelayEnded(one);
  }

  /** A lock delay ends, when its time has come or because the lock was broken. */
  #lockDelayEnded({ key, byMs }: Entry): void {
    const { clusterTimeMs } = this.#applied();
    if (clusterTimeMs < byMs) this.#brokenEarly.push(key);
    else sometimes("a lock delay ended");
  }

  #lockDelayBegan(key: string): void {
    const one = this.#byKey.get(key);
    if (one === undefined || one.token === 0)
      this.#fail(`${key} begins a lock delay, but did not hold`);
    const { clusterTimeMs } = this.#applied();
    const delays = this.#rulesOf(one.name).map(({ lockDelayMs }) => lockDelayMs);
    if (Math.max(...delays) === 0) this.#fail(`${key} begins a lock delay, but none is set`);
    const { entries } = this.#queue(one.name);
    const thread = threadOf("", "", one.revision);
    // During the lock delay the entry has no owner and belongs to no request.
    const stays = { ...one, thread, actor: "", lease: "", group: [], inLockDelay: true };
    stays.fromMs = clusterTimeMs + Math.min(...delays);
    stays.byMs = clusterTimeMs + Math.max(...delays);
    stays.breaksMs = NEVER;
    entries[entries.indexOf(one)] = stays;
    this.#byKey.set(key, stays);
    this.#leaving.set(key, one);
  }

  granted({ name, key, token }: Grant): void {
    const one = this.#byKey.get(key);
    if (one === undefined) this.#fail(`${key} is granted, but is not queued`);
    if (one.token > 0) this.#fail(`${key} is granted twice`);
    const { entries } = this.#queue(name);
    const ahead = entries.slice(0, entries.indexOf(one));
    this.#mayBeGranted(one);
    for (const other of one.group) {
      const part = this.#byKey.get(other);
      if (part === undefined) this.#fail(`${key} is granted without ${other}`);
      if (part.token === 0) this.#mayBeGranted(part);
    }
    this.#checkToken(one, ahead, token);
    one.token = token;
    if (one.mode === "permit") this.#permitted.push(one);
    const holds = this.#rulesOf(name).map(({ maxHoldMs }) => (maxHoldMs > 0 ? maxHoldMs : NEVER));
    const { clusterTimeMs } = this.#applied();
    one.fromMs = clusterTimeMs + Math.min(...holds);
    one.byMs = clusterTimeMs + Math.max(...holds);
    if (one.mode === "shared" && ahead.length > 0) sometimes("a shared request joined others");
    if (one.mode === "permit" && ahead.length > 0) sometimes("several permits held");
    if (one.group.length > 0) sometimes("several names granted at once");
  }

  #mayBeGranted(one: Entry): void {
    const { entries } = this.#queue(one.name);
    const ahead = entries.slice(0, entries.indexOf(one));
    const waits = ahead.find(({ token }) => token === 0);
    if (waits !== undefined)
      this.#fail(`${one.name}: ${one.key} granted before ${waits.key}, which waits`);
    if (!this.#mayStandBehind(one, ahead)) {
      const holders = ahead.map(
        ({ key, mode, inLockDelay }) => `${key} ${inLockDelay ? "in lock delay" : mode}`,
      );
      this.#fail(`${one.name}: ${one.key} (${one.mode}) granted while ${holders.join()} holds`);
    }
  }

  #mayStandBehind({ mode, name }: Entry, ahead: readonly Entry[]): boolean {
    if (mode === "exclusive") return ahead.length === 0;
    if (mode === "shared") return ahead.every(other => other.mode === "shared");
    const permits = this.#rulesOf(name).map(rule => this.#permitsOf(name, rule));
    return ahead.length < Math.max(...permits);
  }

  #permitsOf(name: string, rule = this.#rules.get(name) ?? NO_RULE): number {
    return rule.permits > 0 ? rule.permits : (this.#queues.get(name)?.entries[0]?.permits ?? 0);
  }

  /** Shared holders have the same token; no other grant ever has it. */
  #checkToken(one: Entry, ahead: readonly Entry[], token: number): void {
    const { key, mode, name, revision } = one;
    const [first] = ahead;
    const joins = mode === "shared" && first !== undefined;
    const expected = joins ? first.token : revision;
    if (token !== expected) this.#fail(`${key} is granted with token ${token}, not ${expected}`);
    if (joins) return;
    const queue = this.#queue(name);
    if (token <= queue.lastToken) this.#fail(`${name}: token ${token} after ${queue.lastToken}`);
    queue.lastToken = token;
  }

  grantEnded({ key, name, reason, token }: RequestEnd): void {
    const one = this.#leaving.get(key);
    if (one === undefined || one.token === 0) this.#fail(`${key} ended, which did not hold`);
    this.#leaving.delete(key);
    if (token !== one.token) this.#fail(`${key} ended with token ${token}, not ${one.token}`);
    const { clusterTimeMs } = this.#applied();
    const stays = this.#byKey.get(key)?.inLockDelay === true;
    if (stays && reason !== "expired") this.#fail(`${key} keeps a lock delay, but was ${reason}`);
    if (reason === "expired" && !stays && this.#surely(name, "lockDelayMs") > 0)
      this.#fail(`${key} expired without a lock delay`);
    if (stays) sometimes("a lock delay began");
    if (reason === "overdue" && clusterTimeMs < one.fromMs)
      this.#fail(`${key} was overdue at ${clusterTimeMs}, not from ${one.fromMs}`);
    if (reason === "broken" && clusterTimeMs < one.breaksMs) this.#brokenEarly.push(key);
    if (reason === "broken" && clusterTimeMs >= one.breaksMs)
      sometimes("broken after its grace period");
  }

  waitEnded({ key, reason }: RequestEnd): void {
    const one = this.#leaving.get(key);
    if (one === undefined) this.#fail(`${key} ended, which did not wait`);
    if (one.token > 0) this.#fail(`${key} waited, and held`);
    this.#leaving.delete(key);
    if (reason === "moved") this.#passed.push(one);
  }

  moved({ key, name, newKey, newToken }: Move): void {
    const old = this.#passed.at(-1);
    const next = this.#byKey.get(newKey);
    if (old?.key !== key) this.#fail(`${key} was requeued, but has not left`);
    const before = this.#passed.at(-2);
    if (before !== undefined && before.revision > old.revision)
      this.#fail(`${key} was ahead of ${before.key}, and was requeued behind it`);
    const { entries } = this.#queue(name);
    if (next === undefined || entries.at(-1) !== next)
      this.#fail(`${key} was requeued, but ${newKey} is not the last in the queue`);
    if (next.revision !== newToken) this.#fail(`${newKey} was reported with the token ${newToken}`);
    const isSame = next.lease === old.lease && next.mode === old.mode && next.actor === old.actor;
    if (!isSame || next.permits !== old.permits) this.#fail(`${newKey} is not what ${key} was`);
    this.#movedTo.set(key, newKey);
    sometimes("a request was requeued in a hand-over");
  }

  // After a command, and after an entry.

  /** `again`: this is a stored response, and the command had no effect. */
  answered(command: Command | null, result: CommandResult, again: boolean): void {
    if (command !== null && !again) this.#did(command, result);
    for (const { key, name } of this.#permitted) {
      const at = this.#queue(name).entries.findIndex(one => one.key === key);
      if (at >= this.#permitsOf(name))
        this.#fail(`${key} granted, the ${at + 1}th of ${this.#permitsOf(name)} permits`);
    }
    this.#permitted = [];
    this.#passed = [];
    const [early] = this.#brokenEarly;
    const isBreak = command?.kind === "lock.break" || command?.kind === "kv.delete";
    if (early !== undefined && !isBreak) this.#fail(`${early} was broken before its time`);
    this.#brokenEarly = [];
  }

  #did(command: Command, result: CommandResult): void {
    if (command.kind === "lock.configure" && result.kind === "lockConfigured") {
      this.#rules.set(command.name, this.#configured(command));
      this.#queue(command.name);
    }
    if (command.kind === "lock.break" && result.kind === "broken")
      this.#willBreak(command.afterMs ?? 0, result.pending);
    if (command.kind === "job.stop" && result.kind === "jobStopped")
      this.#willStop(command, result.stopping, result.graceMs);
    if (command.kind === "lock.handOver" && result.kind === "released" && result.released)
      this.#isNext(command.to);
    if (command.kind !== "lock.acquire" || result.kind !== "refused") return;
    if (result.code === "DEADLOCK") this.#wouldCircle(command);
  }

  /** A repeated request must not extend the deadline. */
  #willBreak(afterMs: number, pending: { key: string; endsMs: number } | undefined): void {
    if (pending === undefined) return;
    const { key, endsMs } = pending;
    const one = this.#byKey.get(key);
    if (one === undefined || one.token === 0)
      this.#fail(`${key} is to be broken, but does not hold`);
    const graceMs = Math.max(afterMs, this.#leases.lengthenedTtlMs(one.lease));
    const saidMs = this.#applied().clusterTimeMs + graceMs;
    if (endsMs > saidMs || endsMs > one.byMs)
      this.#fail(`${key} is to be broken at ${endsMs}, not by ${Math.min(saidMs, one.byMs)}`);
    if (one.breaksMs < NEVER) sometimes("a break was requested twice");
    one.breaksMs = Math.min(one.breaksMs, saidMs);
    one.byMs = Math.min(one.byMs, saidMs);
  }

  /** A stop is a break. Its result reports only the longest of the claims' grace periods. */
  #willStop({ job, graceMs }: CommandOf<"job.stop">, slots: readonly number[], leftMs: number) {
    const { clusterTimeMs } = this.#applied();
    for (const slot of slots) {
      const [one] = this.#queue(`${job}/${String(slot).padStart(20, "0")}`).entries;
      if (one === undefined) this.#fail(`${job} ${slot} is to be stopped, but has no claim`);
      const leastMs = graceMs ?? (slots.length === 1 ? leftMs : 0);
      one.breaksMs = Math.min(one.breaksMs, clusterTimeMs + leastMs);
      one.byMs = Math.min(one.byMs, clusterTimeMs + Math.max(1, graceMs ?? leftMs));
    }
  }

  #isNext(to: string): void {
    const one = this.#byKey.get(this.presentKey(to));
    if (one === undefined) this.#fail(`${to} was to be next, but has left`);
    const { entries } = this.#queue(one.name);
    if (one.token === 0 && entries.find(({ token }) => token === 0) !== one)
      this.#fail(`${to} was to be next, but is at position ${entries.indexOf(one)}`);
  }

  #wouldCircle(command: Command & { readonly kind: "lock.acquire" }): void {
    const { actor = "", lease, mode = "exclusive", permits = 0 } = command;
    const id = typeof lease === "string" ? lease : lease.id;
    const names = command.names ?? [command.name];
    const revision = NEVER;
    const thread = threadOf(id, actor, revision);
    const group = names.length > 1 ? names : [];
    const asked = names.map(name => ({ name, thread, revision, mode, permits, group, token: 0 }));
    const stuck = deadlockedThreads([...this.#byKey.values(), ...asked], name =>
      this.#permitsOf(name),
    );
    sometimes("a deadlock refused");
    if (!stuck.has(thread)) this.#fail(`${actor} was refused as DEADLOCK, but is in none`);
  }

  /** After all of an entry's commands. */
  entryOver(): void {
    const { clusterTimeMs } = this.#applied();
    for (const { key } of this.#leaving.values()) this.#fail(`${key} left without an event`);
    for (const queue of this.#touched) this.#noWaiterLost(queue);
    this.#touched.clear();
    for (const { key, byMs, inLockDelay } of this.#byKey.values())
      if (byMs <= clusterTimeMs)
        this.#fail(`${key} was to ${inLockDelay ? "end its lock delay" : "end"} by ${byMs}`);
    const [early] = this.#brokenEarly;
    if (early !== undefined) this.#fail(`${early} was broken before its time`);
    if (!this.#mayCircle) return;
    this.#mayCircle = false;
    const [stuck] = deadlockedThreads([...this.#byKey.values()], name => this.#permitsOf(name));
    if (stuck !== undefined) this.#fail(`${stuck} is deadlocked`);
  }

  /**
   * A request that can be granted must have been; and a multi-lock request is granted all or none.
   */
  #noWaiterLost({ entries, name }: LockQueue): void {
    for (const { key, group, token } of entries)
      for (const other of group)
        if ((this.#byKey.get(other)?.token ?? -1) !== token)
          this.#fail(`${key} holds ${token}, and ${other}, of the same request, does not`);
    const at = entries.findIndex(({ token }) => token === 0);
    const first = entries[at];
    if (first === undefined) return;
    const isGrantable = [first, ...first.group.map(key => this.#byKey.get(key))].every(one =>
      this.#followsOnlyHolders(one),
    );
    const holders = entries.slice(0, at).map(({ key }) => key);
    if (isGrantable)
      this.#fail(`${name}: ${first.key} is first in the queue, but only ${holders.join()} holds`);
  }

  #followsOnlyHolders(one: Entry | undefined): boolean {
    if (one === undefined) return false;
    const entries = this.#queues.get(one.name)?.entries ?? [];
    const ahead = entries.slice(0, entries.indexOf(one));
    return ahead.every(({ token }) => token > 0) && this.#mayStandBehind(one, ahead);
  }

  /** The queue of a lock, created on demand. */
  #queue(name: string): LockQueue {
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      queue = { name, entries: [], lastToken: 0 };
      this.#queues.set(name, queue);
    }
    this.#touched.add(queue);
    return queue;
  }

  /**
   * The settings as they were, and, while a command changes them, also as they will be: its events
   * come before its result. If it is the entry's first command, the events may also be those of
   * deadlines that passed.
   */
  #rulesOf(name: string): readonly Rule[] {
    const rule = this.#rules.get(name) ?? NO_RULE;
    const { command } = this.#applied();
    if (command?.kind !== "lock.configure" || command.name !== name) return [rule];
    return [rule, this.#configured(command)];
  }

  #surely(name: string, what: keyof Rule): number {
    return Math.min(...this.#rulesOf(name).map(rule => rule[what]));
  }

  #configured(command: CommandOf<"lock.configure">): Rule {
    const before = this.#rules.get(command.name) ?? NO_RULE;
    const { permits, lockDelayMs, maxHoldMs } = command;
    return {
      permits: permits ?? before.permits,
      lockDelayMs: lockDelayMs ?? before.lockDelayMs,
      maxHoldMs: maxHoldMs ?? before.maxHoldMs,
    };
  }

  // Queries.

  /** The first holder. */
  holder(name: string): string | null {
    const [first] = this.#queues.get(name)?.entries ?? [];
    return first !== undefined && first.token > 0 && !first.inLockDelay ? first.key : null;
  }

  holds(key: string): boolean {
    const one = this.#byKey.get(key);
    return one !== undefined && one.token > 0 && !one.inLockDelay;
  }

  /** The queues as text, for a failure report. */
  describe(): string {
    const all = [...this.#byKey.values()];
    return all
      .map(({ key, token, mode, thread }) => `${key} ${mode} ${token} ${thread}`)
      .join("; ");
  }

  /** The current key of a request that once had this one. */
  presentKey(key: string): string {
    let present = key;
    for (let next = this.#movedTo.get(key); next !== undefined; next = this.#movedTo.get(present))
      present = next;
    return present;
  }
}

const NO_GRANT = { token: 0, inLockDelay: false, fromMs: NEVER, byMs: NEVER, breaksMs: NEVER };

/**
 * All requests with the same actor belong to one thread; any other request is a thread of its own.
 */
function threadOf(lease: string, actor: string, revision: number): string {
  return actor === "" ? `request ${revision}` : `${lease} ${actor}`;
}
