/**
 * The memory that one client connection makes the node hold. Code that keeps something for a client
 * asks `admits` first if it can still reject the input, and then calls `charge`. Closing an account
 * releases all of its charges, except for the calls that the node still keeps (see `CallCharge`).
 *
 * An HTTP/2 connection has a part for each stream and each in-process connection. A part is an
 * account too. Its charges count towards the connection, but it can be evicted alone.
 */
import { largestOf, type Purpose } from "./pool.js";

/** The overhead of one buffer or queued message. It matters if data arrives one byte at a time. */
export const PIECE_BYTES = 256;

/**
 * A part that holds less than this amount is never evicted alone, and does not count towards the
 * limits of its connection. Small calls therefore never fail because of those limits.
 */
const SMALL_PART_BYTES = 4 * 1024;

/** The most that an exempt response is charged. */
const EXEMPT_ABOVE_BYTES = 4 * 1024 * 1024;

const counted = (bytes: number): number => (bytes < SMALL_PART_BYTES ? 0 : bytes);

/** The budget that the account of a connection belongs to. */
export interface Bank {
  admits(account: Account, bytes: number, purpose: Purpose): boolean;
  /** Whether the account's large response is exempt. Only one response is exempt at a time. */
  exempts(account: Account): boolean;
  isCrowded(account: Account, bytes: number): boolean;
  admitsDecoded(account: Account, purpose: Purpose): boolean;
  changed(account: Account, before: number, after: number): void;
  /** Records a change in the memory of the calls whose accounts have closed. */
  abandoned(bytes: number, isAnonymous: boolean): void;
}

/** The kinds of memory that have a limit per connection, in addition to the node's budget. */
export type Kind = "requestBytes" | "responseBytes";

/** Frees a part's memory. The argument is the limit that was exceeded, or null for the budget. */
export type Evict = (exceeded: Kind | null) => void;

const ignore = (): void => {};

export class Account {
  readonly address: string;
  /** All charges, including the charges of the parts. */
  bytes = 0;
  /** The share of `bytes` that is incomplete or queued request data. */
  requestBytes = 0;
  /** The share of `bytes` that is unsent response data. */
  responseBytes = 0;
  /** True while access control is enabled and no request on the connection has had a valid login. */
  isAnonymous = false;
  isEvicted = false;
  /** Must close the connection or fail the part. It is called at most once for the budget. */
  onEvicted: Evict = ignore;
  /** The account of the whole connection, which may be this account. */
  readonly connection: Account;
  readonly #bank: Bank | null;
  /** The parts that may be evicted alone. */
  #parts: Set<Account> | null = null;
  #sharesLimits = false;
  #isSpared = false;
  #mayBeExempt = false;
  /** The share of `responseBytes` that is not charged. */
  #exemptBytes = 0;
  /** The share of `bytes` that stays counted after the account has closed. */
  #keptBytes = 0;
  /** A login may finish after the account has closed, and must not move its abandoned calls. */
  #closedAsAnonymous = false;
  #owners = 1;
  #isClosed = false;

  /** An account without a bank has no budget, but still counts for the limits of a connection. */
  constructor(address = "", bank: Bank | null = null, connection: Account | null = null) {
    this.address = address;
    this.#bank = bank;
    this.connection = connection ?? this;
  }

  /** Whether the node has discarded the connection or part, so that its input must be ignored. */
  get isGone(): boolean {
    return this.#isClosed || this.isEvicted;
  }

  /** If `sharesLimits` is set, the part's requests and responses count as the connection's. */
  openPart(sharesLimits: boolean): Account {
    const part = new Account(this.address, null, this);
    part.#sharesLimits = sharesLimits;
    return part;
  }

  /** Protects a part while it carries keep-alives. It is then evicted only with its connection. */
  spare(isSpared: boolean): void {
    this.#isSpared = isSpared;
    this.#list();
  }

  /**
   * Allows this part's response to be larger than the budget, if no other response is exempt. The
   * response must be stored outside the heap, and be bounded by the size of the state.
   */
  allowLargeResponse(): void {
    this.#mayBeExempt = true;
  }

  /** Whether the part currently holds an exempt response. */
  get isExempt(): boolean {
    return this.#exemptBytes > 0 && !this.connection.#isClosed;
  }

  /**
   * Whether the node accepts new input that needs `bytes`. A false result counts as a rejection in
   * the metrics, so the caller must reject the input.
   */
  admits(bytes: number, purpose: Purpose = "normal"): boolean {
    const { connection } = this;
    return connection.#bank?.admits(connection, bytes, purpose) ?? true;
  }

  /**
   * Whether a request may run that was admitted before its size was known, and has been charged
   * since. Evictions limit such requests too, but an eviction does not free a call that has begun.
   */
  admitsDecoded(purpose: Purpose): boolean {
    const { connection } = this;
    return connection.#bank?.admitsDecoded(connection, purpose) ?? true;
  }

  /** Only `CallCharge` calls this method. */
  keep(bytes: number): void {
    if (this.#isClosed) this.connection.#bank?.abandoned(bytes, this.#closedAsAnonymous);
    else this.#keptBytes += bytes;
  }

  /** Whether the node would be short of memory for this client after `bytes` more. */
  isCrowded(bytes = 0): boolean {
    const { connection } = this;
    return connection.#bank?.isCrowded(connection, bytes) ?? false;
  }

  /**
   * Adds to the account, or releases memory if `bytes` is negative. An increase may evict any
   * account, but `onEvicted` is never called during the charge.
   */
  charge(bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    const before = this.bytes;
    this.bytes += bytes;
    const { connection } = this;
    if (connection === this) {
      this.#bank?.changed(this, before, this.bytes);
      return;
    }
    if (this.bytes >= SMALL_PART_BYTES !== before >= SMALL_PART_BYTES) this.#list();
    connection.charge(bytes);
  }

  /** Like `charge`, for memory that also counts towards a limit of the connection. */
  chargeAs(kind: Kind, bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    const before = this[kind];
    this[kind] += bytes;
    if (this.#sharesLimits) this.connection[kind] += counted(this[kind]) - counted(before);
    const wasExempt = this.#exemptBytes;
    const excess = this.#mayBeExempt ? this.responseBytes - EXEMPT_ABOVE_BYTES : 0;
    this.#exemptBytes = excess > 0 && this.connection.#bank?.exempts(this) ? excess : 0;
    this.charge(bytes + wasExempt - this.#exemptBytes);
  }

  /**
   * Whether the connection holds more than `limitBytes` of a kind. The largest response of a part
   * is not counted, because a single large response does not show that a client is slow.
   */
  exceeds(kind: Kind, limitBytes: number): boolean {
    if (this[kind] <= limitBytes) return false;
    return this[kind] - (this.#exempt(kind)?.[kind] ?? 0) > limitBytes;
  }

  /** Immediately evicts the parts that hold the most of a kind, until the rest fit the limit. */
  enforce(kind: Kind, limitBytes: number): void {
    while (this.exceeds(kind, limitBytes)) {
      const part = this.#largestPart(kind, this.#exempt(kind));
      if (part === null) return;
      part.close();
      part.onEvicted(kind);
    }
  }

  /**
   * Yields the parts that may be evicted alone, largest first. The caller must close each part. One
   * eviction is usually enough, so the parts are sorted only if a second part is needed.
   */
  *largestParts(): Generator<Account, void> {
    const largest = largestOf(this.#parts ?? [], ({ bytes }) => bytes);
    if (largest === null) return;
    yield largest;
    yield* [...(this.#parts ?? [])].reverse().sort((one, other) => other.bytes - one.bytes);
  }

  /** Makes the account stay open until `close` is called once more. */
  retain(): void {
    this.#owners += 1;
  }

  close(): void {
    this.#owners -= 1;
    if (this.#owners > 0 || this.#isClosed) return;
    this.chargeAs("requestBytes", -this.requestBytes);
    this.chargeAs("responseBytes", -this.responseBytes);
    this.charge(-this.bytes);
    this.#isClosed = true;
    this.#closedAsAnonymous = this.connection.isAnonymous;
    this.keep(this.#keptBytes);
  }

  /** Updates whether this part may be evicted alone. */
  #list(): void {
    const { connection } = this;
    if (connection === this) return;
    if (this.#isSpared || this.bytes < SMALL_PART_BYTES) connection.#parts?.delete(this);
    else {
      connection.#parts ??= new Set();
      connection.#parts.add(this);
    }
  }

  #exempt(kind: Kind): Account | null {
    return kind === "responseBytes" ? this.#largestPart(kind, null) : null;
  }

  #largestPart(kind: Kind, excluded: Account | null): Account | null {
    return largestOf(this.#parts ?? [], part =>
      part === excluded || !part.#sharesLimits ? 0 : counted(part[kind]),
    );
  }
}

/**
 * The part of an account's charges that belongs to one call. If the account closes between `keep`
 * and the matching `drop`, the budget goes on counting that part as abandoned.
 */
export class CallCharge {
  readonly #account: Account;
  readonly #bytes: number;

  constructor(account: Account, bytes: number) {
    this.#account = account;
    this.#bytes = bytes;
  }

  keep(): void {
    this.#account.keep(this.#bytes);
  }

  drop(): void {
    this.#account.keep(-this.#bytes);
  }
}

/** An amount on an account that its owner measures as a whole, such as the size of a buffer. */
export class Charge {
  readonly #account: Account;
  readonly #kind: Kind | null;
  #bytes = 0;

  constructor(account: Account, kind: Kind | null = null) {
    this.#account = account;
    this.#kind = kind;
  }

  get bytes(): number {
    return this.#bytes;
  }

  set(bytes: number): void {
    const growth = bytes - this.#bytes;
    this.#bytes = bytes;
    if (this.#kind === null) this.#account.charge(growth);
    else this.#account.chargeAs(this.#kind, growth);
  }
}
