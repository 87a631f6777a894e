/**
 * The memory that a node holds for all of its clients together. Each connection takes a fixed
 * amount. The accounts of the connections share what remains, by the rules of `Pool`.
 *
 * With access control, the accounts of clients that have not logged in also belong to a second,
 * smaller pool. The fixed amount is not part of that pool, because every client of a reconnecting
 * fleet is anonymous until it has said hello.
 */
import { Account, type Bank } from "./account.js";
import { Pool, type Purpose } from "./pool.js";

const [KIB, MIB] = [1024, 1024 * 1024];

/** The heap usage of an idle connection of any protocol, rounded up. */
export const CONNECTION_BYTES = 10 * KIB;
/** The share of the budget that the fixed amounts of the connections may take. */
export const FOR_CONNECTIONS = 7 / 8;
/** Enough for a holder's keep-alives and for a few waiting requests or watches. */
const QUIET_BYTES = 32 * KIB;
/** Enough for a hello with a keep-alive. */
const ANONYMOUS_QUIET_BYTES = 4 * KIB;
const FOR_ANONYMOUS = 1 / 8;
/** The largest frame must fit, because a client may send requests together with its hello. */
const MIN_ANONYMOUS_BYTES = 8 * MIB;
/** The size of the budget is read again whenever this much memory has been charged. */
const RESIZE_EVERY_BYTES = MIB;

/** What the node did because the budget was used up. */
export type Refusal = "request" | "connection" | "eviction";

export interface BudgetOptions {
  /** Returns the current size of the budget, which changes with the size of the state. */
  readonly sizeBytes: () => number;
  readonly onRefusal?: (refusal: Refusal, address: string) => void;
}

export interface MemoryUsage {
  readonly sizeBytes: number;
  readonly anonymousSizeBytes: number;
  /** The used bytes by kind. The kinds do not overlap. */
  readonly used: Readonly<Record<"connections" | "requests" | "anonymous" | "abandoned", number>>;
  readonly refusals: Readonly<Record<Refusal, number>>;
}

export class MemoryBudget implements Bank {
  readonly #options: BudgetOptions;
  readonly #all = new Pool<Account>(QUIET_BYTES);
  readonly #anonymous = new Pool<Account>(ANONYMOUS_QUIET_BYTES);
  readonly #refusals = { request: 0, connection: 0, eviction: 0 };
  /** The reference is weak, so that it does not keep the response of a closed stream in memory. */
  #exempt: WeakRef<Account> | null = null;
  #sizeBytes = 0;
  #connectionBytes = 0;
  #untilResizeBytes = 0;

  constructor(options: BudgetOptions) {
    this.#options = options;
    this.#resize();
  }

  get usedBytes(): number {
    return this.#connectionBytes + this.#all.bytes + this.#all.abandonedBytes;
  }

  usage(): MemoryUsage {
    this.#resize();
    const anonymous = this.#anonymous.bytes;
    const requests = this.#all.bytes - anonymous;
    const abandoned = this.#all.abandonedBytes;
    return {
      sizeBytes: this.#sizeBytes,
      anonymousSizeBytes: this.#anonymous.limitBytes,
      used: { connections: this.#connectionBytes, requests, anonymous, abandoned },
      refusals: { ...this.#refusals },
    };
  }

  /**
   * Takes the fixed amount for a new socket. Returns false if the socket must be closed. Heavy
   * clients are evicted to make room, because a reconnecting holder needs its connection more.
   */
  connect(address: string): boolean {
    this.#resize();
    const bytes = this.#connectionBytes + CONNECTION_BYTES;
    const size = this.#sizeBytes;
    if (bytes > FOR_CONNECTIONS * size || bytes + this.#all.quietBytes > size) {
      this.#refused("connection", address);
      return false;
    }
    this.#connectionBytes = bytes;
    this.#divide();
    this.#makeRoom(this.#all);
    return true;
  }

  disconnect(): void {
    this.#connectionBytes -= CONNECTION_BYTES;
    this.#divide();
  }

  open(address: string, isAnonymous: boolean): Account {
    const account = new Account(address, this);
    account.isAnonymous = isAnonymous;
    return account;
  }

  /** Records that a request on the account's connection has had a valid login. */
  identified({ connection: account }: Account): void {
    if (!account.isAnonymous) return;
    this.#anonymous.change(account, account.bytes, 0);
    account.isAnonymous = false;
  }

  isCrowded(account: Account, bytes: number): boolean {
    return this.#all.isCrowded(bytes) || (account.isAnonymous && this.#anonymous.isCrowded(bytes));
  }

  admits(account: Account, bytes: number, purpose: Purpose): boolean {
    if (account.isEvicted) return false;
    if (!this.isCrowded(account, bytes)) return true;
    this.#resize();
    const isAdmitted =
      this.#all.admits(account, bytes, purpose) &&
      (!account.isAnonymous || this.#anonymous.admits(account, bytes, purpose));
    // A frame cannot be rejected without closing its connection.
    if (!isAdmitted) this.#refused(purpose === "frame" ? "eviction" : "request", account.address);
    return isAdmitted;
  }

  admitsDecoded(account: Account, purpose: Purpose): boolean {
    const isAdmitted =
      this.#all.admitsDecoded(account, purpose) &&
      (!account.isAnonymous || this.#anonymous.admitsDecoded(account, purpose));
    if (!isAdmitted) this.#refused("request", account.address);
    return isAdmitted;
  }

  abandoned(bytes: number, isAnonymous: boolean): void {
    this.#all.abandonedBytes += bytes;
    if (isAnonymous) this.#anonymous.abandonedBytes += bytes;
  }

  exempts(account: Account): boolean {
    const holder = this.#exempt?.deref();
    if (holder?.isExempt === true) return holder === account;
    this.#exempt = new WeakRef(account);
    return true;
  }

  changed(account: Account, before: number, after: number): void {
    this.#record(account, before, after);
    if (after < before) return;
    this.#untilResizeBytes -= after - before;
    if (this.#untilResizeBytes < 0) this.#resize();
    if (account.isAnonymous) this.#makeRoom(this.#anonymous);
    this.#makeRoom(this.#all);
  }

  #record(account: Account, before: number, after: number): void {
    this.#all.change(account, before, after);
    if (account.isAnonymous) this.#anonymous.change(account, before, after);
  }

  #resize(): void {
    this.#untilResizeBytes = RESIZE_EVERY_BYTES;
    this.#sizeBytes = this.#options.sizeBytes();
    this.#divide();
  }

  /** The budget can shrink below the open connections, which must still be able to work. */
  #divide(): void {
    const size = this.#sizeBytes;
    this.#all.limitBytes = Math.max(size - this.#connectionBytes, (1 - FOR_CONNECTIONS) * size);
    this.#anonymous.limitBytes = Math.max(FOR_ANONYMOUS * size, MIN_ANONYMOUS_BYTES);
  }

  #makeRoom(pool: Pool<Account>): void {
    let victim = pool.victim();
    if (victim === null) return;
    const orders = new Map<Account, Iterator<Account, void>>();
    for (; victim !== null; victim = pool.victim()) {
      const order = orders.get(victim) ?? victim.largestParts();
      orders.set(victim, order);
      const evicted = order.next().value ?? victim;
      if (evicted === victim) {
        this.#record(victim, victim.bytes, 0);
        victim.isEvicted = true;
        this.#record(victim, 0, victim.bytes);
      } else evicted.close();
      // The callback must not run in the middle of another client's request. A microtask still
      // runs before the next socket is read, whereas the end of the iteration would be too late.
      queueMicrotask(() => evicted.onEvicted(null));
      this.#refused("eviction", victim.address);
    }
  }

  #refused(refusal: Refusal, address: string): void {
    this.#refusals[refusal] += 1;
    this.#options.onRefusal?.(refusal, address);
  }
}
